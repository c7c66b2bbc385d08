import { isNodeSuspect } from '../../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { Service } from '../../../../src/api/types/service.ts';
import { pods, services } from '../../../../src/client/resources.ts';
import { operationOf } from '../../../cluster/api-request.ts';
import { objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { isFromControlPlane } from '../control-plane-users.ts';
import { AuthorView } from '../workloads/author-view.ts';
import {
  allowedEntries,
  isPublication,
  publishedIn,
  serviceKeyOf,
  type Publication,
} from './endpoint-rules.ts';
import { LeaderCaches } from './leader-caches.ts';
import { namesakesSince, versionsSince } from './past-versions.ts';

/** The revisions up to which the controllers must know each kind. */
interface Knowledge {
  readonly pods: number;
  readonly services: number;
  readonly nodes: number;
}

/**
 * Checks that each entry that a controller writes to an EndpointSlice or Endpoints has the address, ports and
 * readiness of a pod that the Service selects. An update is conditional on the previous version, so it must be
 * based on caches at least as new as they were when that version was stored. `cluster-converges` checks that no
 * entry is missing or outdated in the end.
 */
export class EndpointsMatch implements Checker {
  readonly name = 'endpoints-match';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  exercised = false;
  readonly #caches = new LeaderCaches('kube-controller-manager');
  /** By the UID of a publication, what the controllers knew when its current version was stored. */
  readonly #known = new Map<string, Knowledge>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    this.#caches.observe(observation);
    if (observation.type !== 'object-changed') return undefined;
    const { object, change, request, atMillis } = observation;
    const { uid, namespace } = object.metadata;
    const isDeleted = change === 'DELETED';
    if (!isPublication(object)) return undefined;
    const known = this.#known.get(uid) ?? { pods: 0, services: 0, nodes: 0 };
    const seen = (resource: string): number =>
      this.#caches.seen(state.history, this.#caches.leader, resource, atMillis);
    if (isDeleted) this.#known.delete(uid);
    else this.#known.set(uid, { pods: seen('pods'), services: seen('services'), nodes: seen('nodes') });
    // The garbage collector also writes these objects, but only their metadata.
    if (isDeleted || request === undefined || !isFromControlPlane(request)) return undefined;
    if (!request.user.includes('endpoint')) return undefined;
    const view = new AuthorView(state.history, request);
    const wasExercised = this.exercised;
    const knowledge =
      request.guest === undefined
        ? known
        : { ...known, pods: view.oldestRevision(pods), services: view.oldestRevision(services) };
    const wrong = this.#check(object, knowledge, state);
    if (view.isUnbounded) this.exercised = wasExercised;
    const label = objectLabel(object);
    return (
      wrong && {
        checker: this.name,
        atMillis,
        message: `${label} ${wrong.problem}`,
        objects: [label, `Service ${serviceKeyOf(object)}`, `Pod ${namespace}/${wrong.podName}`],
        operations: [operationOf(request, label)],
      }
    );
  }

  finish(): undefined {
    return undefined;
  }

  #check(
    publication: Publication,
    known: Knowledge,
    { history, contacts }: ClusterState,
  ): { problem: string; podName: string } | undefined {
    if (!history.isRetained('Pod', known.pods) || !history.isRetained('Service', known.services))
      return undefined;
    const [namespace, name = ''] = serviceKeyOf(publication).split('/');
    const serviceVersions = namesakesSince<Service>(
      history,
      { kind: 'Service', namespace, name },
      known.services,
    );
    const wasSuspect = ({ spec: { nodeName = '' } }: Pod): boolean =>
      contacts.at(Infinity) !== undefined &&
      namesakesSince<Node>(history, { kind: 'Node', name: nodeName }, known.nodes).some(isNodeSuspect);
    for (const { podUid, podName, entry } of publishedIn(publication)) {
      this.exercised = true;
      const allowed = versionsSince(history.track<Pod>(podUid), known.pods).flatMap((pod) =>
        serviceVersions.flatMap((service) => allowedEntries(publication.kind, service, pod, wasSuspect(pod))),
      );
      if (allowed.includes(entry)) continue;
      const expected = allowed.at(-1);
      const instead = expected === undefined ? 'should not be listed' : `should be "${expected}"`;
      return { problem: `lists ${podName} as "${entry}", but the pod ${instead}`, podName };
    }
    return undefined;
  }
}
