/**
 * Keeps a run from passing after the loss of an add-on whose effect it does not simulate.
 *
 * Invariant: only the first container of a pod counts, so a sidecar that keeps running hides no loss. A gap
 * stays when the add-on returns.
 */

import type { Pod } from '../../../src/api/types/pod.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import type { Gap } from '../../manifests/gap.ts';

/**
 * Adds a gap when an add-on whose effect is not simulated loses its last container, whatever the cause: a fault of
 * its host, an eviction or a preemption. No step has to name it.
 */
export class LostAddOns implements Checker {
  readonly name = 'lost-add-ons';
  readonly factTypes: readonly FactType[] = ['container-changed'];
  readonly #gaps: ReadonlyMap<string, Gap>;
  /** The `workloadId` of each running container of an add-on, by its node and PID. */
  readonly #running = new Map<string, string>();

  /** `gaps` are by `workloadId`. */
  constructor(gaps: ReadonlyMap<string, Gap>) {
    this.#gaps = gaps;
  }

  observe(observation: Observation, state: ClusterState): undefined {
    if (observation.type !== 'container-changed') return;
    const { node, pid, podUid, container } = observation.process;
    const [key, pod] = [`${node} ${pid}`, state.byUid(podUid)];
    const isMain = (pod as Pod | undefined)?.spec.containers[0]?.name === container;
    const id = this.#running.get(key) ?? (isMain ? workloadId(workloadOf(pod!, state)) : '');
    const gap = this.#gaps.get(id);
    if (gap === undefined) return;
    if (observation.change === 'ended') this.#running.delete(key);
    else this.#running.set(key, id);
    if (![...this.#running.values()].includes(id)) state.gaps.add(gap);
  }
}
