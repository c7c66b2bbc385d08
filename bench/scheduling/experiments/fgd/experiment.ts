import { assert, must } from '../../../../src/base/assert.ts';
import { compareStrings } from '../../../../src/base/order.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { SchedulerCache } from '../../../../src/scheduler/state/cache.ts';
import { SchedulingCycle } from '../../../../src/scheduler/cycle/cycle.ts';
import { nodeFragmentation } from '../../../../src/scheduler/policies/fragmentation.ts';
import type { Plugin, Profile } from '../../../../src/scheduler/framework.ts';
import { isCustomPlugin } from '../../../../src/scheduler/jobs/job-placer.ts';
import { totalMilliLeft } from '../../../../src/scheduler/state/gpus.ts';
import type { NodeView } from '../../../../src/scheduler/state/node-view.ts';
import { PodViews, type PodView } from '../../../../src/scheduler/state/pod-view.ts';
import { expecting } from '../../../../src/scheduler/policies/policy.ts';
import { typicalPodsOf, type TypicalPod } from '../../../../src/scheduler/policies/typical-pods.ts';
import { RandomStream } from '../../statistics/random-stream.ts';
import { DecisionLog } from '../../replay/decision-log.ts';
import { generateArrivals } from './arrivals.ts';
import { Curve, type Column } from './curves.ts';
import { measureArrivals, type Arrival } from './measure.ts';

/** The pods' total GPU request as a multiple of the cluster's capacity. */
const demandRatio = 1.3;

/** A cluster and the pods of its trace, prepared once for many runs. */
export interface FgdTrace {
  /** Sorted by name, as are the pods. */
  readonly nodes: readonly Node[];
  readonly pods: readonly PodView[];
  /** The objects of `pods`. */
  readonly templates: readonly Pod[];
  readonly typicalPods: readonly TypicalPod[];
  readonly gpuMilli: number;
}

export interface FgdRun {
  readonly columns: readonly Column[];
  readonly podsArrived: number;
  readonly podsPlaced: number;
  /** The percentage of all GPUs that is allocated at the end. */
  readonly allocatedPercent: number;
  /** SHA-256 of the decision log. */
  readonly decisionHash: string;
  /** The selected metrics, with null for one that does not apply. */
  readonly metrics?: Readonly<Record<string, number | null>>;
}

export function prepareTrace(nodes: readonly Node[], pods: readonly Pod[]): FgdTrace {
  const views = new PodViews();
  const podViews = byName(pods).map((pod) => views.of(pod));
  const cache = new SchedulerCache();
  for (const node of nodes) cache.setNode(node);
  return {
    nodes: byName(nodes),
    pods: podViews,
    templates: byName(pods),
    typicalPods: typicalPodsOf(podViews.map(({ shape }) => shape)),
    gpuMilli: sumOf(cache.snapshot().nodes, ({ gpus }) => totalMilliLeft(gpus)),
  };
}

/**
 * Runs the experiment of "Beware of Fragmentation" (ATC'23, section 6). Pods arrive one at a time and never
 * leave, and a pod that does not fit is dropped. `policy` runs in the scheduler's real scheduling cycle.
 */
export function runFgd(trace: FgdTrace, policy: Profile, seed: number, metrics?: readonly string[]): FgdRun {
  const { nodes, pods, typicalPods, gpuMilli } = trace;
  const demands = pods.map(({ shape: { gpu } }) => ({
    eachMilli: gpu?.milli ?? 0,
    totalMilli: (gpu?.milli ?? 0) * (gpu?.count ?? 0),
  }));
  const { order, nodeRanks } = generateArrivals(seed, demands, nodes.length, demandRatio * gpuMilli);
  const cache = new SchedulerCache();
  const ranked = nodes.map((node, i) => withRank(node, nodeRanks[i]!));
  for (const node of ranked) cache.setNode(node);
  const snapshot = cache.snapshot();
  const random = new RandomStream(`fgd ties ${seed}`);
  const profile = expecting(policy, typicalPods);
  const reservers = profile.plugins.map(({ plugin }) => plugin).filter(isCustomPlugin);
  const cycle = new SchedulingCycle(profile, (bound) => random.integer(bound));

  const log = new DecisionLog();
  const curve = new Curve();
  const arrivals: Arrival[] = [];
  let arrived = 0;
  let allocated = 0;
  let placed = 0;
  let fragmented = sumOf(snapshot.nodes, (node) => nodeFragmentation(node, typicalPods));
  const percent = (milli: number): number => (100 * milli) / gpuMilli;
  for (const [arrival, index] of order.entries()) {
    const pod: PodView = { ...pods[index]!, uid: `${arrival}` };
    const { totalMilli } = demands[index]!;
    const decision = cycle.decide(pod, snapshot);
    const isScheduled =
      decision.type === 'scheduled' && reserve(reservers, pod, must(snapshot.node(decision.node)));
    log.add({
      at: arrival,
      pod: pod.name,
      node: isScheduled ? decision.node : null,
      devices: isScheduled ? decision.devices : [],
    });
    const share = isScheduled
      ? { node: { name: decision.node }, podCount: 1, devices: decision.devices }
      : undefined;
    arrivals.push({ pod: trace.templates[index]!, share });
    arrived += totalMilli;
    if (isScheduled) {
      const node = snapshot.node(decision.node);
      assert(node !== undefined, 'a pod must be placed on an existing node');
      const before = nodeFragmentation(node, typicalPods);
      cache.assume(pod, decision.node, decision.devices);
      fragmented += nodeFragmentation(node, typicalPods) - before;
      allocated += totalMilli;
      placed++;
    }
    curve.add({
      arrivedPercent: percent(arrived),
      allocatedPercent: percent(allocated),
      fragmentedPercent: percent(fragmented),
      fragmentedOfFreePercent: allocated < gpuMilli ? (100 * fragmented) / (gpuMilli - allocated) : 0,
    });
  }
  return {
    columns: curve.columns(),
    podsArrived: order.length,
    podsPlaced: placed,
    allocatedPercent: percent(allocated),
    decisionHash: log.end(),
    ...(metrics && { metrics: measureArrivals(ranked, arrivals, metrics) }),
  };
}

/** Prefixes the node's name with its rank, so that name order is rank order. */
function withRank(node: Node, rank: number): Node {
  const name = `${String(rank).padStart(6, '0')}-${node.metadata.name}`;
  return { ...node, metadata: { ...node.metadata, name } };
}

function byName<T extends Node | Pod>(objects: readonly T[]): readonly T[] {
  return objects.toSorted((a, b) => compareStrings(a.metadata.name, b.metadata.name));
}

function sumOf(nodes: readonly NodeView[], amountOf: (node: NodeView) => number): number {
  let sum = 0;
  for (const node of nodes) sum += amountOf(node);
  return sum;
}

/** Runs the Reserve hooks, in which a policy keeps its state. Returns false if one of them rejects the pod. */
function reserve(plugins: readonly Plugin[], pod: PodView, node: NodeView): boolean {
  if (plugins.every((plugin) => plugin.reserve?.(pod, node) === undefined)) return true;
  for (const plugin of plugins.toReversed()) plugin.unreserve?.(pod, node.name);
  return false;
}
