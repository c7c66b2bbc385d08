import { isBound } from '../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { PersistentVolumeClaim as Claim } from '../../../src/api/types/storage.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { persistentVolumeClaims as claims, persistentVolumes } from '../../../src/client/resources.ts';
import { operationOf } from '../../cluster/api-request.ts';
import { isKind, objectLabel, tracksOfKind, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { holderOf } from './cluster/storage-writes.ts';
import { hasFinalizer } from './workloads/objects.ts';

export class ClaimsStayBound implements Checker {
  readonly name = 'claims-stay-bound';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  exercised = false;

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    if (observation.type !== 'object-changed') return undefined;
    const { object, previous, change, request, atMillis } = observation;
    this.exercised ||= isKind(object, claims) && isBound(object);
    const message = findProblem(object, previous, change === 'DELETED', state);
    if (message === undefined) return undefined;
    const label = objectLabel(object);
    const operations = request === undefined ? [] : [operationOf(request, label)];
    return { checker: this.name, atMillis, message, objects: [label], operations };
  }
}

function findProblem(
  object: ApiObject,
  previous: ApiObject | undefined,
  isGone: boolean,
  state: ClusterState,
) {
  const { name, ownerReferences = [] } = object.metadata;
  const unlessFree = (volume: string | undefined, text: string): string | undefined => {
    const owner = volume && state.list(claims).find((one) => one !== object && boundVolumeOf(one) === volume);
    const isLost =
      owner && !state.exemptions.grant('exempt-unbound-by-user', volume, wasUnbound(owner, state));
    return isLost ? `${text} bound to ${keyOf(owner)}` : undefined;
  };
  if (isGone)
    return isKind(object, persistentVolumes) ? unlessFree(name, `${name} was deleted while`) : undefined;
  // A PersistentVolume owns a pod only to have its data removed.
  const scrubbed = ownerReferences.find(({ kind }) => kind === 'PersistentVolume')?.name;
  if (object.kind === 'Pod') return unlessFree(scrubbed, `${scrubbed} is being scrubbed by ${name} while`);
  const [before, after] = [previous, object].map(boundVolumeOf);
  if (before === after || before === (object as Claim).spec.volumeName) return undefined;
  if (before === undefined)
    return unlessFree(after, `${keyOf(object)} was bound to ${after}, which is already`);
  return `${keyOf(object)} was bound to ${before} and is now bound to ${after ?? 'nothing'}`;
}

/** A user may name any volume in a claim. That is only a request until the binder has completed it. */
const boundVolumeOf = (one?: ApiObject) =>
  one && isKind(one, claims) && isBound(one) ? one.spec.volumeName : undefined;

function wasUnbound({ spec }: Claim, state: ClusterState): boolean {
  return tracksOfKind(state.history.ofKind('PersistentVolume'), persistentVolumes)
    .flatMap((track) => track.slice(1))
    .some(
      ({ object, request }) =>
        object.metadata.name === spec.volumeName &&
        request?.user === 'kubernetes-admin' &&
        !(holderOf(object, state) && hasFinalizer(object, 'kubernetes.io/pv-protection')),
    );
}
