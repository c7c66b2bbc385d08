import { builtinResources } from '../../../../src/api/meta/resources.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { ApiObject, OwnerReference } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { namespaces, persistentVolumeClaims, pods } from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import type { Track } from '../../../cluster/object-history.ts';
import { isFromControlPlane } from '../control-plane-users.ts';
import {
  controllerUidOf,
  hasFinalizer,
  hasWaitedFor,
  isTerminating,
  ownerOf,
  protectsClaim,
  versionsSince,
} from './objects.ts';
import { isFrom, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

/** The finalizer with which the API server implements each propagation policy. */
const cascadeFinalizers: Readonly<Record<string, string>> = {
  Orphan: 'orphan',
  Foreground: 'foregroundDeletion',
};

/** Kubernetes' garbage collector discovers resources every 30 s, and then waits for their lists for as long. */
const guestDiscoveryMillis = 60_000;

/**
 * Checks finalizers and owner references. The API server honours a deletion's preconditions, propagation policy,
 * grace period and finalizers. Controllers remove a finalizer only when its work is done, and do not adopt for an
 * owner that is being deleted.
 */
export class OwnershipRules extends WorkloadChecker {
  readonly name = 'ownership-rules';

  protected check(write: Write): Problem {
    const { object, previous, isRemoval, request } = write;
    if (previous === undefined) return undefined;
    this.exercised ||= write.isDeletion;
    if (request.deletion !== undefined)
      return write.isDeletion || isRemoval ? (checkDeleteRequest(write) ?? checkCascade(write)) : undefined;
    if (!isFromControlPlane(request) || request.subresource === 'status') return undefined;
    if (isKind(object, namespaces)) return checkNamespaceRemoval(write);
    const removed =
      previous.metadata.finalizers?.filter((one) => isRemoval || !hasFinalizer(object, one)) ?? [];
    for (const finalizer of removed) {
      const reason = checkFinalizer(write, finalizer);
      if (reason !== undefined)
        return `removed the finalizer ${finalizer} of ${objectLabel(object)}, but ${reason}`;
    }
    return checkAdoption(write) ?? checkOrphaning(write);
  }
}

function checkDeleteRequest({ object, previous, isRemoval, isDeletion, request, state }: Write): Problem {
  const { preconditions, propagationPolicy = '', gracePeriodSeconds } = request.deletion ?? {};
  const { uid, finalizers = [], deletionGracePeriodSeconds } = object.metadata;
  const action = `deleted ${objectLabel(object)}`;
  if ((preconditions?.uid ?? uid) !== uid)
    return `${action} with the precondition of UID ${preconditions?.uid}, but its UID is ${uid}`;
  const kept = finalizers.find((one) => !Object.values(cascadeFinalizers).includes(one));
  if (isRemoval && kept !== undefined)
    return `${action}, which was removed in spite of its finalizer ${kept}`;
  const cascade = cascadeFinalizers[propagationPolicy];
  const ignoresPolicy = isDeletion && cascade !== undefined && (isRemoval || !hasFinalizer(object, cascade));
  if (ignoresPolicy && [...state.history.ownedBy(uid)].some((track) => !track.at(-1)!.isRemoval))
    return `${action} with the propagation policy ${propagationPolicy}, but it did not get the finalizer ${cascade}`;
  if (!isKind(object, pods) || object.spec.nodeName === undefined || isPodTerminal(previous as Pod))
    return undefined;
  const graceSeconds = gracePeriodSeconds ?? object.spec.terminationGracePeriodSeconds ?? 0;
  if (!isDeletion || graceSeconds <= 0 || (deletionGracePeriodSeconds ?? 0) > 0) return undefined;
  return `${action}, which was not given its grace period of ${graceSeconds} s`;
}

/** The garbage collector continues a foreground deletion without closing a cycle, and otherwise keeps the object's policy. */
function checkCascade(write: Write): Problem {
  const { object, previous, isDeletion, request, state } = write;
  if (!isDeletion || request.guest !== undefined || !isFrom(request, 'generic-garbage-collector'))
    return undefined;
  const waiting = (object.metadata.ownerReferences ?? []).filter((one) => ownerOf(object, one, state));
  const policy = request.deletion?.propagationPolicy;
  const isWaiting = (one: ApiObject) => isTerminating(one) && hasFinalizer(one, 'foregroundDeletion');
  const isWrong =
    policy === 'Foreground'
      ? waiting.some((one) => one.blockOwnerDeletion) && findDependent(write, isWaiting)
      : (waiting.length > 0 && findDependent(write, () => true)) ||
        hasFinalizer(previous!, 'orphan') !== (policy === 'Orphan');
  return isWrong ? `deleted ${objectLabel(object)} with the policy ${policy}` : undefined;
}

function checkFinalizer(write: Write, finalizer: string): Problem {
  const { object, request, view } = write;
  const { namespace } = object.metadata;
  if (finalizer === 'kubernetes.io/pvc-protection' && isKind(object, persistentVolumeClaims)) {
    const isUser = (pod: Pod | undefined): boolean =>
      pod !== undefined &&
      pod.metadata.namespace === namespace &&
      !isPodTerminal(pod) &&
      protectsClaim(pod, object);
    // The controller must confirm with the API server that no pod uses the claim.
    const user = view
      .tracks(pods)
      .find((track) => versionsSince(track, request.decidedAfterMillis).every(isUser));
    return user && `${objectLabel(user[0]!.object)} uses it`;
  }
  if (!Object.values(cascadeFinalizers).includes(finalizer))
    return request.guest || /(k8s|kubernetes)\.io|drydock/.test(finalizer)
      ? undefined
      : 'another controller owns it';
  if (!isTerminating(object)) return 'it is not being deleted';
  const dependent = findDependent(
    write,
    (_, one) => finalizer === 'orphan' || one.blockOwnerDeletion === true,
  );
  return dependent && `${objectLabel(dependent)} still depends on it`;
}

/** Returns a dependent that matches in every version that the garbage collector can have seen. */
function findDependent(write: Write, matches: (dependent: ApiObject, reference: OwnerReference) => boolean) {
  const { object, view, state } = write;
  const { uid, namespace } = object.metadata;
  const isDependent = (one: ApiObject | undefined): boolean =>
    one?.metadata.ownerReferences?.some((owner) => owner.uid === uid && matches(one, owner)) === true &&
    one.metadata.namespace === (namespace ?? one.metadata.namespace);
  const isOverlooked = (track: Track): boolean => {
    const { object: last, isRemoval } = track.at(-1)!;
    const cache = cacheOf(write, track);
    if (cache !== undefined) return view.versionsOf(cache, track).every(isDependent);
    return (
      !isRemoval &&
      isDependent(last) &&
      !state.exemptions.grant('exempt-undiscovered-dependent', last.metadata.uid, true)
    );
  };
  return [...state.history.ownedBy(uid)].find(isOverlooked)?.[0]!.object;
}

/** Returns the garbage collector's cache of an object's resource, or undefined if it need not have one yet. */
function cacheOf({ view, request: { knowledge, guest, decidedAfterMillis } }: Write, track: Track) {
  const { object, request } = track[0]!;
  const { kind = '' } = object;
  const resource = request?.resource ?? '';
  if (knowledge?.hasListed(resource) === false) return undefined;
  const list = view.lastList(resource);
  if (list !== undefined) {
    // A guest's list may be that of another controller, which has discovered the resource earlier.
    const isNew = guest !== undefined && decidedAfterMillis < list.atMillis + guestDiscoveryMillis;
    return isNew && !builtinResources.some((ref) => isKind(object, ref)) ? undefined : { kind, resource };
  }
  // A metadata informer starts later in a term than the others, and the collector may run before it has listed.
  const partial = `${resource} (metadata)`;
  const hasListed = (view.lastList(partial)?.atMillis ?? -1) >= (view.lastList('pods')?.atMillis ?? 0);
  return hasListed ? { kind, resource: partial } : undefined;
}

function checkNamespaceRemoval({ object, isRemoval, request, state }: Write): Problem {
  if (request.subresource !== 'finalize' && !isRemoval) return undefined;
  const left = [...state.all()].find(
    ({ metadata }) =>
      metadata.namespace === object.metadata.name &&
      state.history.track(metadata.uid)![0]!.atMillis < request.decidedAfterMillis,
  );
  return left && `finalized ${objectLabel(object)}, but it still contains ${objectLabel(left)}`;
}

/** A controller must confirm with the API server that the owner exists and is not being deleted. */
function checkAdoption({ object, previous, request, state }: Write): Problem {
  const uid = controllerUidOf(object);
  if (uid === undefined || uid === controllerUidOf(previous!) || isKind(object, persistentVolumeClaims))
    return undefined;
  const track = state.history.track(uid);
  if (track === undefined) return undefined;
  if (
    versionsSince(track, request.decidedAfterMillis).some((one) => one !== undefined && !isTerminating(one))
  )
    return undefined;
  return `adopted ${objectLabel(object)} for ${objectLabel(track[0]!.object)}, which had already been deleted`;
}

function checkOrphaning({ object, previous, request, state }: Write): Problem {
  if (!isFrom(request, 'generic-garbage-collector')) return undefined;
  for (const reference of previous?.metadata.ownerReferences ?? []) {
    if (object.metadata.ownerReferences?.some(({ uid }) => uid === reference.uid) === true) continue;
    const owner = ownerOf(object, reference, state);
    const known = state.history.track(reference.uid)?.[0]!.object;
    if (
      known &&
      !request.guest &&
      !object.metadata.ownerReferences?.length &&
      !hasWaitedFor('orphan', known, state)
    )
      return `orphaned ${objectLabel(object)} instead of deleting it`;
    if (
      owner !== undefined &&
      !Object.values(cascadeFinalizers).some((one) => hasWaitedFor(one, owner, state))
    )
      return `orphaned ${objectLabel(object)}, but its owner ${objectLabel(owner)} is not being deleted with a cascade`;
  }
  return undefined;
}
