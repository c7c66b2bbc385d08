/**
 * Decides which nodes pending pods need and which nodes can go, by trying pods with the scheduler's own filters on a
 * copy of the cluster. It is pure, and the pools of a scenario and of a replay both use it. The caller ranks the nodes.
 *
 * Invariants:
 * - A gang has at least `podCountMin` pods on nodes, or none.
 * - A pod gets a node that does not run yet only if it fits on no node of a lower rank.
 */

import { SchedulingCycle } from '../../../src/scheduler/cycle/cycle.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import type { SchedulerCache } from '../../../src/scheduler/state/cache.ts';
import { tightestDevices, totalMilliLeft, wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodShape, PodView } from '../../../src/scheduler/state/pod-view.ts';

/** Pods that need their nodes together. A single pod is a gang of one. */
export interface Gang {
  /** One template, or one for each pod if they differ. */
  readonly pods: readonly PodView[];
  readonly podCount: number;
  /** The pods that suffice if there is no room for all. */
  readonly podCountMin: number;
}

/** The nodes on which a gang may be placed. */
export interface NodeChoice {
  /** The feasible node with the lowest rank is selected. Infinity excludes a node. */
  rankOf(node: NodeView): number;
  isAbsent(node: NodeView): boolean;
}

interface Assumed {
  readonly pod: PodView;
  readonly node: NodeView;
  readonly devices: readonly number[];
}

/** Returns the largest allocated fraction of the node's CPU, memory and GPUs. */
export function utilizationOf({ requested, allocatable, gpus }: NodeView): number {
  return Math.max(
    requested.milliCpu / (allocatable.milliCpu || 1),
    requested.memoryBytes / (allocatable.memoryBytes || 1),
    gpus.milliLeft.length && 1 - totalMilliLeft(gpus) / (gpus.milliLeft.length * wholeGpuMilli),
  );
}

export class TrialCluster<G extends Gang> {
  /** It may also have nodes that do not run, and pods that belong to no gang and never move. */
  readonly cache: SchedulerCache;
  /** By slot. */
  readonly #gangs: Set<G>[] = [];
  readonly #assumed = new Map<G, Assumed[]>();
  #cycle!: SchedulingCycle;
  #serial = 0;

  constructor(cache: SchedulerCache) {
    this.cache = cache;
  }

  /** Sets the filters of the following placements. */
  useProfile(profile: Profile): void {
    const plugins = profile.plugins.map(({ plugin }) => ({ plugin, weight: 0 }));
    this.#cycle = new SchedulingCycle({ ...profile, plugins, sampling: 'all' }, () => 0);
  }

  gangsOn({ slot }: NodeView): ReadonlySet<G> {
    return (this.#gangs[slot] ??= new Set());
  }

  nodesOf(gang: G): readonly NodeView[] {
    return this.#assumed.get(gang)?.map(({ node }) => node) ?? [];
  }

  /** Adds a pod of the gang to a node. No filter runs. */
  add(gang: G, { pod, node, devices }: Assumed): void {
    const assumed = this.#assumed.get(gang) ?? [];
    const copy = { ...pod, uid: `trial/${this.#serial++}`, nodeName: undefined };
    this.cache.assume(copy, node.name, devices);
    assumed.push({ pod: copy, node, devices });
    this.#assumed.set(gang, assumed);
    (this.#gangs[node.slot] ??= new Set()).add(gang);
  }

  remove(gang: G): void {
    for (const { pod, node } of this.#assumed.get(gang) ?? []) {
      this.cache.remove(pod.uid);
      this.#gangs[node.slot]!.delete(gang);
    }
    this.#assumed.delete(gang);
  }

  /** Adds the gang's pods where the filters accept them. Adds none and returns false if too few fit. */
  place(gang: G, { rankOf, isAbsent }: NodeChoice): boolean {
    const snapshot = { ...this.cache.snapshot(), isAbsent };
    let count = 0;
    for (; count < gang.podCount; count++) {
      const pod = gang.pods[count] ?? gang.pods[0]!;
      if (this.#cycle.preEnqueue(pod) !== undefined) break;
      let [node, rank]: [NodeView | undefined, number] = [undefined, Infinity];
      for (const each of this.#cycle.feasible(pod, snapshot))
        if (rankOf(each) < rank) [node, rank] = [each, rankOf(each)];
      if (node === undefined) break;
      const { gpu } = pod.shape;
      this.add(gang, { pod, node, devices: gpu === undefined ? [] : tightestDevices(gpu, node.gpus) });
    }
    if (count < gang.podCountMin) this.remove(gang);
    return count >= gang.podCountMin;
  }

  /** Places pending gangs in order, and yields each that fits. An absent node that gets a pod must be started. */
  *reserve(pending: readonly G[], choice: NodeChoice): Iterable<G> {
    /** By shape: the fewest pods that did not fit. */
    const tooMany = new Map<PodShape, number>();
    for (const gang of pending) {
      const { shape, claims } = gang.pods[0]!;
      const isPlain = gang.pods.length === 1 && claims.length === 0;
      if (isPlain && gang.podCountMin >= (tooMany.get(shape) ?? Infinity)) continue;
      if (this.place(gang, choice)) yield gang;
      else if (isPlain) tooMany.set(shape, gang.podCountMin);
    }
  }

  /** Moves all of a node's `gangs` to other nodes in order, or none. Returns how to undo that, if they have moved. */
  drain(node: NodeView, gangs: readonly G[], { rankOf, isAbsent }: NodeChoice): (() => void) | undefined {
    const before = gangs.map((gang) => this.#assumed.get(gang)!);
    const undo = (): void => {
      for (const gang of gangs) this.remove(gang);
      for (const [i, gang] of gangs.entries()) for (const assumed of before[i]!) this.add(gang, assumed);
    };
    const others: NodeChoice = {
      rankOf: (each) => (each === node || isAbsent(each) ? Infinity : rankOf(each)),
      isAbsent: (each) => each === node || isAbsent(each),
    };
    for (const gang of gangs) this.remove(gang);
    return gangs.every((gang) => this.place(gang, others)) ? undo : void undo();
  }
}
