import { equalJson } from '../../../src/api/formats/json.ts';
import { isBound, isVolumeBoundToClaim } from '../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { PersistentVolumeClaim as Claim } from '../../../src/api/types/storage.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { persistentVolumeClaims as claims, persistentVolumes } from '../../../src/client/resources.ts';
import { operationOf, type ApiRequest } from '../../cluster/api-request.ts';
import { isKind, objectLabel, tracksOfKind, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { isFromUser } from './control-plane-users.ts';
import { AuthorView } from './workloads/author-view.ts';
import { hasFinalizer } from './workloads/objects.ts';

const protection = 'kubernetes.io/pv-protection';

export class ClaimsStayBound implements Checker {
  readonly name = 'claims-stay-bound';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  exercised = false;

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type !== 'object-changed') return undefined;
    const { object, request, atMillis } = observation;
    this.exercised ||= isKind(object, claims) && isBound(object);
    const message = findProblem(observation, state);
    if (message === undefined) return undefined;
    const label = objectLabel(object);
    const operations = request === undefined ? [] : [operationOf(request, label)];
    return { checker: this.name, atMillis, message, objects: [label], operations };
  }
}

function findProblem(
  { object, previous, change, request }: Observation & { type: 'object-changed' },
  state: ClusterState,
) {
  // The decision to scrub a volume is made when its pod is created.
  const cause = object.kind === 'Pod' ? state.history.track(object.metadata.uid)?.[0]?.request : request;
  const { name, ownerReferences = [] } = object.metadata;
  const unlessFree = (volume: string | undefined, text: string): string | undefined => {
    const owner = volume && state.list(claims).find((one) => one !== object && boundVolumeOf(one) === volume);
    const isLost =
      owner &&
      !state.exemptions.grant('exempt-unbound-by-user', volume, isUnboundByUser(owner, cause, state));
    return isLost ? `${text} bound to ${keyOf(owner)}` : undefined;
  };
  if (change === 'DELETED')
    return isKind(object, persistentVolumes) ? unlessFree(name, `${name} was deleted while`) : undefined;
  // A PersistentVolume owns a pod only to have its data removed.
  const scrubbed = ownerReferences.find(({ kind }) => kind === 'PersistentVolume')?.name;
  if (object.kind === 'Pod') return unlessFree(scrubbed, `${scrubbed} is being scrubbed by ${name} while`);
  if (request !== undefined && isFromUser(request)) return undefined;
  const [before, after] = [previous, object].map(boundVolumeOf);
  if (before === after || before === (object as Claim).spec.volumeName) return undefined;
  if (before === undefined)
    return unlessFree(after, `${keyOf(object)} was bound to ${after}, which is already`);
  return `${keyOf(object)} was bound to ${before} and is now bound to ${after ?? 'nothing'}`;
}

/** A user may name any volume in a claim. That is only a request until the binder has completed it. */
const boundVolumeOf = (one?: ApiObject) =>
  one && isKind(one, claims) && isBound(one) ? one.spec.volumeName : undefined;

/** Reports whether a user has changed the claim's volume since the request's author last saw it bound. */
function isUnboundByUser(claim: Claim, request: ApiRequest | undefined, state: ClusterState): boolean {
  const knownRevision =
    request === undefined || isFromUser(request)
      ? Infinity
      : new AuthorView(state.history, request).oldestRevision(persistentVolumes);
  const versions = tracksOfKind(state.history.ofKind('PersistentVolume'), persistentVolumes)
    .filter(([first]) => first!.object.metadata.name === claim.spec.volumeName)
    .flatMap((track) => track.map((version, i) => ({ ...version, before: track[i - 1]?.object })));
  const bound = versions.findLastIndex(
    ({ object, revision }) =>
      revision <= knownRevision &&
      isVolumeBoundToClaim(object, claim) &&
      object.spec.claimRef?.uid === claim.metadata.uid &&
      object.status?.phase === 'Bound' &&
      hasFinalizer(object, protection),
  );
  return versions
    .slice(bound + 1)
    .some(
      ({ object, before, request: write }) =>
        before !== undefined &&
        write !== undefined &&
        isFromUser(write) &&
        !(equalJson(before.spec.claimRef, object.spec.claimRef) && hasFinalizer(object, protection)),
    );
}
