import { describe, expect, it } from 'vitest';

import { perturbationActions } from '../../../sim/scenario/action-registry.ts';
import { missedProbes } from '../../../sim/runner/report-text.ts';
import type { SweepReport } from '../../../sim/runner/sweep.ts';
import { probes, probesByScope } from '../../../sim/checks/probes/registry.ts';
import { simulateTwice } from '../../../sim/scenario/simulation.ts';
import { generateScenario, scopeOf } from '../../../sim/swarm/scopes.ts';
import { engine } from '../engine/engine.ts';
import { loadScenario, sourceText } from '../../../sim/runner/source.ts';
import { scenarioSourceOf, selectSource } from '../../../sim/dispatch/source.ts';

const seedsUpTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);
const clusters = scenarioSourceOf({ type: 'swarm', scope: 'cluster' });

describe('the cluster swarm', () => {
  const generated = seedsUpTo(100).map((seed) => generateScenario(seed, 'cluster'));

  it('generates valid scenario files', () => {
    for (const seed of seedsUpTo(20))
      expect(loadScenario(clusters, seed).timeline).toHaveLength(generated[seed - 1]!.timeline!.length);
  });

  it('gives most seeds a lean control plane', () => {
    const lean = generated.filter(({ cluster }) => cluster['control-plane'] === 'lean');
    expect(lean.length).toBeGreaterThan(50);
    expect(lean.length).toBeLessThan(90);
  });

  it('generates every kind of workload, operation and perturbation', () => {
    const kinds = generated.flatMap(({ objects }) =>
      objects!.map((object) => 'kind' in object && object.kind),
    );
    expect([...new Set(kinds)].toSorted().join(' ')).toBe(
      'ConfigMap CronJob CustomResourceDefinition DaemonSet Deployment HorizontalPodAutoscaler Job Namespace ' +
        'PersistentVolume PersistentVolumeClaim Pod PodDisruptionBudget ' +
        'PriorityClass ReplicaSet ReplicationController ResourceQuota Secret Service ServiceAccount StatefulSet StorageClass Widget',
    );
    const actions = new Set(generated.flatMap(({ timeline }) => timeline!.flatMap(Object.keys)));
    const operations = 'apply patch delete scale rollout evict drain join renew crash kill cut pause'.split(
      ' ',
    );
    const expected = [...operations, ...perturbationActions.map(({ name }) => name)];
    expect(expected.filter((name) => !actions.has(name))).toEqual([]);
  });

  it('often loses the response for a Job that outlasts the period of a Forbid CronJob', () => {
    const parts = ['"concurrencyPolicy":"Forbid"', '"10s..15s"', '"resource":"jobs","verb":"create"'];
    const matching = generated.filter((one) => parts.every((part) => JSON.stringify(one).includes(part)));
    expect(matching.length).toBeGreaterThanOrEqual(3);
  });

  it('restarts the hosts that a named fault stops, and ends by clearing all faults', () => {
    for (const { timeline = [] } of generated) {
      expect(timeline.slice(-2)).toMatchObject([{ 'clear-faults': 'all' }, { heal: 'all' }]);
      for (const [i, step] of timeline.entries()) {
        if (step.as === undefined || !('crash' in step || 'kill' in step)) continue;
        expect(timeline.slice(i).map(({ restart }) => restart)).toContain(step.as);
      }
    }
  });

  it('starts a run deterministically', async () => {
    const seed = 10;
    const report = await simulateTwice(loadScenario(clusters, seed), { seed, engine, untilMillis: 7000 });
    expect(report.violations).toEqual([]);
    expect(probesByScope.cluster.filter(({ name }) => name in report.probes).length).toBeGreaterThan(0);
  });
});

describe('swarm scopes', () => {
  it('gives every shard both scopes, and a seed the same scenario with and without its scope', () => {
    const shard = seedsUpTo(60).map((n) => 6 * n);
    expect(new Set(shard.map(scopeOf))).toEqual(new Set(['store', 'cluster']));
    for (const seed of shard) {
      expect(generateScenario(seed)).toEqual(generateScenario(seed, scopeOf(seed)));
      expect('store' in generateScenario(seed).cluster).toBe(scopeOf(seed) === 'store');
    }
  });

  it('validates --scope and repeats it in printed commands', () => {
    expect(sourceText(scenarioSourceOf(selectSource(undefined, { swarm: true, scope: 'cluster' })))).toBe(
      '--swarm --scope cluster',
    );
    expect(() => selectSource(undefined, { swarm: true, scope: 'pods' })).toThrow(
      'expected store, cluster or component',
    );
    expect(() => selectSource('a.yaml', { scope: 'store' })).toThrow('cannot be combined with a scenario');
  });

  it('requires only the probes of scopes that had enough seeds', () => {
    const none = Object.fromEntries(probes.map(({ name }) => [name, { runs: 0, times: 0 }]));
    const missed = (store: number, cluster: number) =>
      missedProbes({ scopes: { store, cluster }, probes: none } as unknown as SweepReport);
    expect(missed(199, 199)).toEqual([]);
    expect(missed(200, 40)).toEqual(probesByScope.store);
    expect(missed(0, 200)).toEqual(probesByScope.cluster);
  });
});
