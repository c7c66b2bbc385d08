import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import type { ApiRequest } from '../../cluster/api-request.ts';
import { isKind, type ClusterState, type ContainerProcess } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { isFromUser } from './control-plane-users.ts';
import { isDeclaredReplaceable } from './workloads/replaceable-pods.ts';

interface Running {
  readonly actual: ContainerProcess;
  readonly sinceMillis: number;
}

/** The number of force-deleted pods that are remembered. */
const releasedMax = 10_000;

/**
 * Checks that two pods with the same namespace and name never run at once, which StatefulSets rely on. It observes
 * the hosts' actual processes, not what kubelets or the API report.
 *
 * Kubernetes gives up this guarantee for a pod that a user force-deletes, that has a grace period of zero, or whose
 * Node was deleted or marked out of service. A StatefulSet can give it up too. A controller that force-deletes any other pod violates it.
 */
export class AtMostOneRunning implements Checker {
  readonly name = 'at-most-one-running';
  readonly factTypes: readonly FactType[] = ['container-changed', 'object-changed'];
  exercised = false;
  /** By the pod's namespace and name. */
  readonly #running = new Map<string, readonly Running[]>();
  /** The UIDs of the pods that have lost the guarantee, oldest first. */
  readonly #released = new Set<string>();
  /** The nodes that have been deleted or marked out of service. */
  readonly #abandonedNodes = new Set<string>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type === 'object-changed') this.#objectChanged(observation, state);
    if (observation.type !== 'container-changed' || observation.change === 'readiness') return undefined;
    const { process: actual, change, atMillis } = observation;
    const name = `${actual.namespace}/${actual.pod}`;
    const others = (this.#running.get(name) ?? []).filter(
      (one) => one.actual.node !== actual.node || one.actual.pid !== actual.pid,
    );
    const running = change === 'ended' ? others : [...others, { actual, sinceMillis: atMillis }];
    if (running.length === 0) this.#running.delete(name);
    else this.#running.set(name, running);
    if (change === 'ended' || this.#released.has(actual.podUid)) return undefined;
    this.exercised = true;
    const rival = others.find(
      ({ actual: { podUid, node } }) =>
        (podUid !== actual.podUid || node !== actual.node) && !this.#released.has(podUid),
    );
    if (rival === undefined) return undefined;
    const both = [rival, { actual, sinceMillis: atMillis }];
    return {
      checker: this.name,
      atMillis,
      message: `${name} started on ${actual.node} at ${atMillis.toFixed(0)} ms while still running on ${rival.actual.node} (since ${rival.sinceMillis.toFixed(0)} ms)`,
      objects: [`Pod ${name}`, ...new Set(both.map((one) => `Node ${one.actual.node}`))],
      operations: both.map(({ actual: { node, container, podUid }, sinceMillis }) => ({
        atMillis: sinceMillis,
        actor: `the kubelet on ${node}`,
        description: `start container ${container} of Pod ${name} with UID ${podUid}`,
      })),
    };
  }

  #objectChanged(
    { object, change, request }: Observation & { type: 'object-changed' },
    state: ClusterState,
  ): void {
    if (isKind(object, nodes)) {
      const isOutOfService = object.spec.taints?.some(
        ({ key }) => key === 'node.kubernetes.io/out-of-service',
      );
      if (change === 'DELETED' || isOutOfService === true) this.#abandonedNodes.add(object.metadata.name);
    } else if (
      isKind(object, pods) &&
      (change === 'DELETED' || object.metadata.deletionTimestamp !== undefined)
    ) {
      if (this.#losesGuarantee(object, request) || isDeclaredReplaceable(object, state))
        this.#released.add(object.metadata.uid);
      if (this.#released.size > releasedMax) this.#released.delete(this.#released.values().next().value!);
    }
  }

  #losesGuarantee(pod: Pod, request: ApiRequest | undefined): boolean {
    const { nodeName = '', terminationGracePeriodSeconds } = pod.spec;
    if (terminationGracePeriodSeconds === 0 || this.#abandonedNodes.has(nodeName)) return true;
    return request?.deletion?.gracePeriodSeconds === 0 && isFromUser(request) && !isPodTerminal(pod);
  }
}
