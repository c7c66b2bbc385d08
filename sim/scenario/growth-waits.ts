/**
 * Decides for which growing amounts a run must still wait.
 *
 * Invariant: an amount is awaited until it has reached a limit once after the last step, because a restarted container
 * only repeats its growth.
 */

import type { Pod } from '../../src/api/types/pod.ts';
import { objectLabel, type ClusterState } from '../cluster/cluster-state.ts';
import type { Exhaustion } from '../cluster/load/growth.ts';
import type { Observation } from '../cluster/observations.ts';
import { workloadOf } from '../cluster/pod-owner.ts';

/** The resources for which the kubelet evicts pods. */
const evictable = new Set(['memory', 'disk', 'pids']);

/** An event for which a run waits. If its description has a measured value, `id` has `*` in that place. */
export type Wait = readonly [untilMillis: number, event: string, id?: string];

export class GrowthWaits {
  /** When an amount last reached its limit for the first time after a step. */
  reachedMillis = 0;
  readonly #lastStepMillis: () => number;
  /** When each amount reached its limit, by its workload, container and resource. An eviction has only the first. */
  readonly #reached = new Map<string, number>();
  /** The keys of `#reached` for which the run has waited. */
  readonly #awaited = new Set<string>();

  constructor(lastStepMillis: () => number) {
    this.#lastStepMillis = lastStepMillis;
  }

  /** An OOM kill or an eviction frees an amount, so no later prediction shows that it has reached its limit. */
  observe(observation: Observation, state: ClusterState): void {
    const labelOf = (pod: Pod): string => objectLabel(workloadOf(pod, state));
    if (observation.type === 'container-changed') {
      const { podUid, container, kill } = observation.process;
      const pod = kill?.type === 'memory' ? (state.byUid(podUid) as Pod | undefined) : undefined;
      if (pod !== undefined) this.#reach(`${labelOf(pod)} ${container} memory`, observation.atMillis);
    } else if (observation.type === 'object-changed' && observation.object.kind === 'Pod') {
      const [pod, previous] = [observation.object as Pod, observation.previous as Pod | undefined];
      if (pod.status?.reason === 'Evicted' && previous?.status?.reason !== 'Evicted')
        this.#reach(labelOf(pod), observation.atMillis);
    }
  }

  /** Returns when each awaited amount will reach its limit, with a description of that event. */
  pending(exhaustions: readonly Exhaustion[], nowMillis: number): readonly Wait[] {
    const waits = new Map<string, Wait>();
    for (const { workload, container, resource, atMillis } of exhaustions.toSorted(
      (a, b) => a.atMillis - b.atMillis,
    )) {
      const key = `${workload} ${container} ${resource}`;
      const keys = evictable.has(resource) ? [key, workload] : [key];
      if (waits.has(key) || keys.some((one) => this.#hasReached(one))) continue;
      for (const one of keys) this.#awaited.add(one);
      const minutes = Math.ceil((atMillis - nowMillis) / 60_000);
      const event = (time: number | '*'): string =>
        `the growing ${resource} of container ${container} of ${workload} reached its limit, which takes ${time} min more`;
      if (atMillis <= nowMillis) this.#reach(key, nowMillis);
      else waits.set(key, [atMillis, event(minutes), event('*')]);
    }
    return [...waits.values()];
  }

  #hasReached(key: string): boolean {
    return (this.#reached.get(key) ?? -1) >= this.#lastStepMillis();
  }

  #reach(key: string, atMillis: number): void {
    if (this.#hasReached(key)) return;
    this.#reached.set(key, atMillis);
    if (this.#awaited.has(key)) this.reachedMillis = atMillis;
  }
}
