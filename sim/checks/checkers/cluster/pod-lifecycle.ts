import { allContainerStatuses, isSidecar } from '../../../../src/api/pods/all-containers.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { pods } from '../../../../src/client/resources.ts';
import {
  isKind,
  objectLabel,
  type ClusterState,
  type ContainerProcess,
} from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { localUidOf } from './pod-policies.ts';

/** Checks each container that a kubelet starts, and each pod status that it writes. */
export class PodLifecycle implements Checker {
  readonly name = 'pod-lifecycle';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  exercised = false;
  /** For each existing pod, the containers that have started. */
  readonly #starts = new Map<string, Set<string>>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    const { atMillis } = observation;
    if (observation.type === 'container-changed' && observation.change === 'started') {
      const { podUid, container } = observation.process;
      const pod =
        (state.byUid(podUid) as Pod | undefined) ??
        state.list(pods).find((one) => localUidOf(one) === podUid);
      if (pod === undefined) return undefined;
      this.exercised = true;
      const problem = this.#checkOrder(pod, observation.process, state);
      this.#starts.getOrInsertComputed(podUid, () => new Set<string>()).add(container);
      return this.#violation(pod, problem && `started its container ${container} ${problem}`, atMillis);
    } else if (observation.type === 'object-changed' && isKind(observation.object, pods)) {
      const { object: pod, change, request } = observation;
      if (change === 'DELETED') this.#starts.delete(pod.metadata.uid);
      else if (request?.user === `system:node:${pod.spec.nodeName}`) {
        const problem = this.#checkStatus((observation.previous ?? pod) as Pod, pod);
        return this.#violation(pod, problem, atMillis);
      }
    }
    return undefined;
  }

  #checkOrder(
    { spec }: Pod,
    { podUid, container, node }: ContainerProcess,
    state: ClusterState,
  ): string | undefined {
    if (node !== spec.nodeName) return `on ${node}, to which it is not bound`;
    const running = state.containers(podUid).map((one) => one.container);
    if (running.filter((name) => name === container).length > 1) return 'while it was already running';
    if (spec.ephemeralContainers?.some(({ name }) => name === container)) return undefined;
    for (const init of spec.initContainers ?? []) {
      if (init.name === container) break;
      if (!this.#starts.get(podUid)?.has(init.name)) return `before the init container ${init.name}`;
      if (!isSidecar(init) && running.includes(init.name))
        return `while the init container ${init.name} was running`;
    }
    return undefined;
  }

  #checkStatus(previous: Pod, pod: Pod): string | undefined {
    // A mirror pod follows its static pod, whose containers run under another UID.
    if (localUidOf(pod) !== pod.metadata.uid) return undefined;
    const { phase, containerStatuses = [] } = pod.status ?? {};
    if (
      phase === 'Succeeded' &&
      !isPodTerminal(previous) &&
      containerStatuses.some(({ state }) => state?.terminated?.exitCode !== 0)
    )
      return 'is Succeeded although not all its containers exited with code 0';
    for (const { name, state } of allContainerStatuses(pod.status)) {
      if (state?.running !== undefined && !this.#starts.get(pod.metadata.uid)?.has(name))
        return `reports its container ${name} as running, but it has never started`;
    }
    return undefined;
  }

  #violation(pod: Pod, problem: string | undefined, atMillis: number): Violation | undefined {
    if (problem === undefined) return undefined;
    const label = objectLabel(pod);
    return { checker: this.name, atMillis, message: `${label} ${problem}`, objects: [label] };
  }
}
