import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { SchedulingCycle } from '../../src/scheduler/cycle/cycle.ts';
import type { Plugin, Profile } from '../../src/scheduler/framework.ts';
import { plugins } from '../../src/scheduler/plugins/registry.ts';
import { PodViews, type PodView } from '../../src/scheduler/state/pod-view.ts';
import { oneOf } from '../thorough.ts';
import { oracles, ratioShape, type Oracle, type World } from './kube-reference.ts';
import { normalizedScores } from './naive.ts';
import { anyHistory, type History } from './cluster-arbitraries.ts';
import type { NodeSnapshot } from '../../src/scheduler/state/node-snapshot.ts';

/**
 * Compares the plugins with kube-reference.ts, which implements the documented formulas. It checks each
 * node's reasons, each plugin's scores and the set of best nodes. A case is one pod in one cluster, and more
 * than ten thousand run in thorough mode.
 */
const cases = Number(process.env['DRYDOCK_SCHEDULER_CASES'] ?? 10_500);
/** The generated histories are divided into consecutive parts, of which a sample has one. */
const parts = [0, 1, 2];

/** Mean number of pods in a generated history. */
const podsMean = 7;

const storage = { name: 'ephemeral-storage', weight: 3 };
const gpu = { name: 'example.com/gpu', weight: 5 };
const resources = [{ name: 'cpu', weight: 2 }, { name: 'memory', weight: 1 }, storage, gpu];
const exact = resources.map(({ name, weight }) => ({ name, weight: BigInt(weight) }));
const hardSpread = {
  maxSkew: 1,
  topologyKey: 'topology.kubernetes.io/zone',
  whenUnsatisfiable: 'DoNotSchedule',
} as const;
const softSpread = { maxSkew: 2, topologyKey: 'rack', whenUnsatisfiable: 'ScheduleAnyway' } as const;

const defaults = Object.values(plugins).map(({ make, weight }) => ({ plugin: make(), weight }));

/** Returns the default plugins, with some replaced by differently configured ones. */
function withOthers(...others: readonly Plugin[]): Profile['plugins'] {
  return defaults.map(({ plugin, weight }) => ({
    plugin: others.find(({ name }) => name === plugin.name) ?? plugin,
    weight,
  }));
}

const settings: [string, Profile['plugins'], Readonly<Record<string, Oracle>>][] = [
  ['with the defaults', defaults, oracles()],
  [
    'with MostAllocated and resource weights',
    withOthers(
      plugins.NodeResourcesFit.make({ scoringStrategy: { type: 'MostAllocated', resources } }),
      plugins.NodeResourcesBalancedAllocation.make({ resources }),
      plugins.InterPodAffinity.make({ hardPodAffinityWeight: 7 }),
    ),
    oracles({ strategy: 'MostAllocated', resources: exact, hardPodAffinityWeight: 7 }),
  ],
  [
    'with RequestedToCapacityRatio and custom default constraints',
    withOthers(
      plugins.NodeResourcesFit.make({
        scoringStrategy: {
          type: 'RequestedToCapacityRatio',
          resources,
          requestedToCapacityRatio: { shape: ratioShape },
        },
      }),
      plugins.NodeResourcesBalancedAllocation.make({ resources }),
      plugins.PodTopologySpread.make({
        defaultingType: 'List',
        defaultConstraints: [hardSpread, softSpread],
      }),
    ),
    oracles({
      strategy: 'RequestedToCapacityRatio',
      resources: exact,
      defaultConstraints: [hardSpread, softSpread],
    }),
  ],
];

describe.each(settings)('compared with the reference implementation %s', (_, enabledPlugins, expected) => {
  it.each(oneOf(parts))('gives the same reasons, scores and best nodes in part %i', async (part) => {
    const rounds = Math.ceil(cases / parts.length / settings.length / podsMean);
    await fc.assert(
      fc.property(anyHistory, (history) => {
        runHistory(history, enabledPlugins, (evaluation) => compare(evaluation, enabledPlugins, expected));
      }),
      { numRuns: rounds, path: String(part * rounds) },
    );
  });
});

interface Evaluation {
  readonly pod: Pod;
  readonly view: PodView;
  readonly world: World;
  readonly snapshot: NodeSnapshot;
  readonly cycle: SchedulingCycle;
}

/** Evaluates each pod, and then moves pods as the generated history specifies. */
function runHistory(
  { world, pods }: History,
  enabledPlugins: Profile['plugins'],
  evaluate: (evaluation: Evaluation) => void,
): void {
  const cache = new SchedulerCache();
  const views = new PodViews();
  const profile: Profile = {
    name: 'p',
    plugins: enabledPlugins,
    tieBreak: 'first',
    seed: 0,
    sampling: 'all',
  };
  const cycle = new SchedulingCycle(profile, () => 0);
  for (const node of world.nodes) cache.setNode(node);
  for (const [name, labels] of Object.entries(world.namespaces)) cache.setObject('namespaces', name, labels);
  for (const [i, { namespace, selector }] of world.services.entries()) {
    cache.setObject('services', `${namespace}/${i}`, selector);
  }
  for (const { namespace, name, selector } of world.replicaSets) {
    cache.setObject('owners', `ReplicaSet/${namespace}/${name}`, selector);
  }
  let placed: Pod[] = [];
  for (const { pod, fate } of pods) {
    evaluate({ pod, view: views.of(pod), world: { ...world, placed }, snapshot: cache.snapshot(), cycle });
    const { name } = world.nodes[fate.node % world.nodes.length]!.metadata;
    const bound: Pod = { ...pod, spec: { ...pod.spec, nodeName: name } };
    cache.confirm(views.of(bound));
    placed.push(bound);
    const leaving = placed[fate.leaves];
    if (leaving !== undefined) {
      cache.remove(leaving.metadata.uid);
      placed = placed.filter((each) => each !== leaving);
    }
    const terminating = placed[fate.terminates];
    if (terminating !== undefined) {
      const metadata = { ...terminating.metadata, deletionTimestamp: '2026-11-23T00:00:01Z' };
      cache.confirm(views.of({ ...terminating, metadata }));
      placed = placed.map((each) => (each === terminating ? { ...each, metadata } : each));
    }
  }
}

function compare(
  { pod, view, world, snapshot, cycle }: Evaluation,
  enabledPlugins: Profile['plugins'],
  expected: Readonly<Record<string, Oracle>>,
): void {
  const { nodes } = world;
  const totals = new Map<Node, number>();
  const feasible = nodes.filter((node) =>
    Object.values(expected).every(({ reasons }) => (reasons?.(pod, node, world) ?? []).length === 0),
  );
  for (const { plugin, weight } of enabledPlugins) {
    const oracle = expected[plugin.name] ?? {};
    if (oracle.reasons !== undefined) {
      const expectedValues = nodes.map((node) => oracle.reasons!(pod, node, world).toSorted());
      expect([plugin.name, reasonsOf(plugin, view, snapshot)]).toEqual([plugin.name, expectedValues]);
    }
    if (oracle.scores !== undefined) {
      const expectedValues = oracle.scores(pod, nodes, world);
      const scores = normalizedScores(plugin, view, snapshot.nodes, snapshot);
      expect([plugin.name, scores]).toEqual([plugin.name, expectedValues]);
      for (const [i, score] of oracle.scores(pod, feasible, world).entries()) {
        totals.set(feasible[i]!, (totals.get(feasible[i]!) ?? 0) + weight * score);
      }
    }
  }
  const decision = cycle.decide(view, snapshot, { explain: true });
  const best = Math.max(...totals.values());
  const ties = feasible.filter((node) => totals.get(node) === best).map(({ metadata }) => metadata.name);
  // When kube-scheduler restricts the candidates by name, they come in the order of those names.
  expect(decision.type === 'scheduled' ? decision.explanation?.ties.toSorted() : []).toEqual(ties);
}

function reasonsOf(plugin: Plugin, view: PodView, snapshot: NodeSnapshot): string[][] {
  const filter = plugin.preFilter?.(view, snapshot);
  return snapshot.nodes.map((node) => {
    const rejection = plugin.filter?.(view.shape, node) ?? filter?.everywhere ?? filter?.filter?.(node);
    return [...(rejection?.reasons ?? [])].toSorted();
  });
}
