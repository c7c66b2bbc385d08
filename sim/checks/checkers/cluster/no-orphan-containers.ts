import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { pods } from '../../../../src/client/resources.ts';
import { operationOf } from '../../../cluster/api-request.ts';
import { isKind, objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Version } from '../../../cluster/object-history.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { isTerminating } from '../workloads/objects.ts';
import { graceMillisOf } from './pod-policies.ts';

/** How long a kubelet may take to act on a deletion that it has received. It covers one failed pod sync. */
const reactionMillis = 15_000;
/** How long a kubelet may take to resume its work after a fault. It covers an informer's longest backoff. */
const recoveryMillis = 45_000;

/** As upstream, a grace period starts when the kubelet receives the deletion, and again when the kubelet restarts. */
export class NoOrphanContainers implements Checker {
  readonly name = 'no-orphan-containers';
  readonly factTypes: readonly FactType[] = [
    'object-changed',
    'container-changed',
    'cache-moved',
    'health-sampled',
  ];
  exercised = false;
  /** By node, the name of its kubelet's cache of pods. */
  readonly #caches = new Map<string | undefined, string>();
  /** The start times of the running containers, by node and PID. */
  readonly #startedAt = new Map<string, number>();

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type === 'health-sampled') return this.#checkDeadlines(fact, state);
    if (fact.type === 'object-changed') return this.#checkWrite(fact, state);
    if (fact.type === 'container-changed') {
      const { node, pid } = fact.process;
      if (fact.change === 'ended') this.#startedAt.delete(`${node}/${pid}`);
      if (fact.change === 'started') this.#startedAt.set(`${node}/${pid}`, fact.atMillis);
    } else if (fact.type === 'cache-moved' && fact.informer?.component === 'kubelet')
      this.#caches.set(/spec\.nodeName=([^)]+)/.exec(fact.cache)?.[1], fact.cache);
    return undefined;
  }

  #checkWrite(fact: Observation & { type: 'object-changed' }, state: ClusterState): Violation | undefined {
    const { object: pod, request, atMillis } = fact;
    if (!isKind(pod, pods) || request?.user !== `system:node:${pod.spec.nodeName}`) return undefined;
    const end = state.history.track<Pod>(pod.metadata.uid)?.find(({ object }) => isPodTerminal(object));
    if (request.verb !== 'delete' && end?.object !== pod) return undefined;
    this.exercised = true;
    // A delayed write can take effect after a restarted kubelet has started the container again.
    const left = state
      .containers(pod.metadata.uid)
      .find(({ node, pid }) => this.#startedAt.get(`${node}/${pid}`)! < request.sentAtMillis);
    if (left === undefined) return undefined;
    const label = objectLabel(pod);
    const what =
      request.verb === 'delete'
        ? `confirmed the deletion of ${label}`
        : `reported ${label} as ${pod.status?.phase}`;
    const message = `the kubelet on ${left.node} ${what} while its container ${left.container} was still running`;
    return this.#violation({ object: pod, request }, atMillis, message);
  }

  #checkDeadlines({ health, atMillis }: Observation & { type: 'health-sampled' }, state: ClusterState) {
    const recoveredAtMillis = (health.disturbedAtMillis ?? -Infinity) + recoveryMillis;
    for (const { podUid, node, container } of state.containers()) {
      const track = state.history.track<Pod>(podUid) ?? [];
      for (const deletion of track.filter(({ object, isRemoval }) => isRemoval || isTerminating(object))) {
        this.exercised = true;
        const positions = state.history.positionsOf(this.#caches.get(node) ?? '');
        const seenAtMillis = positions.find(({ revision }) => revision >= deletion.revision)?.atMillis;
        if (seenAtMillis === undefined || health.fault !== undefined || !health.upAgents.has(node)) continue;
        // A kubelet that finds a removal by listing knows only an earlier grace period.
        const known = track.at(-1)!.isRemoval ? track : [deletion];
        const graceMillis = Math.max(...known.map(({ object }) => graceMillisOf(object)));
        if (atMillis <= Math.max(seenAtMillis + reactionMillis, recoveredAtMillis) + graceMillis) continue;
        const seconds = ((atMillis - seenAtMillis) / 1000).toFixed(0);
        const message = `container ${container} of ${objectLabel(deletion.object)} on ${node} still runs ${seconds} s after the kubelet received the pod's deletion; the grace period is ${graceMillis / 1000} s`;
        return this.#violation(deletion, atMillis, message);
      }
    }
    return undefined;
  }

  #violation(
    { object, request }: Pick<Version<Pod>, 'object' | 'request'>,
    atMillis: number,
    message: string,
  ) {
    const objects = [objectLabel(object), `Node ${object.spec.nodeName}`];
    const operations = request === undefined ? [] : [operationOf(request, objectLabel(object))];
    return { checker: this.name, atMillis, message, objects, operations };
  }
}
