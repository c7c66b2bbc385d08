/** The reasons for which controllers delete objects that are no longer needed. */

import { formatTime } from '../../../../src/api/formats/time.ts';
import { isPodActive } from '../../../../src/api/pods/state.ts';
import type { ControllerRevision, ReplicaSet, RevisionedOwner } from '../../../../src/api/types/apps.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../../src/api/types/storage.ts';
import {
  certificateSigningRequests,
  controllerRevisions,
  daemonSets,
  deployments,
  jobs,
  namespaces,
  persistentVolumes,
  pods,
  replicaSets,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { expiryOf } from '../../rules/expiry.ts';
import { selects } from '../cluster/scheduling-rules.ts';
import {
  controllerUidsOf,
  currentReplicaSet,
  hasWaitedFor,
  isSameObject,
  isSameTemplate,
  isTerminating,
  ownerOf,
  replicasOf,
  revisionOf,
  selectorOf,
  templateOfRevision,
  usesRevision,
} from './objects.ts';
import { isFrom, unlessAny, type Problem, type Write } from './workload-checker.ts';

/** The kinds that a component may delete only for one of the reasons that are known here. */
const guardedKinds: ReadonlySet<string | undefined> = new Set([
  'Pod',
  'PersistentVolumeClaim',
  'PersistentVolume',
  'ReplicaSet',
  'ReplicationController',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'CronJob',
  'Service',
  'Namespace',
]);

/** Returns why a controller was not allowed to delete the object, or undefined if it was. */
export function checkCleanup(write: Write): Problem {
  const { object, request } = write;
  if (isFrom(request, 'generic-garbage-collector')) return checkGarbage(write);
  if (isFrom(request, 'namespace-controller')) return checkNamespace(write);
  if (isKind(object, replicaSets) && isFrom(request, 'deployment-controller'))
    return checkOldReplicaSet(write as Write<ReplicaSet>);
  if (isKind(object, controllerRevisions)) return checkOldRevision(write as Write<ControllerRevision>);
  if (isKind(object, persistentVolumes) && isFrom(request, 'persistent-volume-binder'))
    return checkReclaim(write as Write<PersistentVolume>);
  if (isFrom(request, 'ttl-after-finished-controller', 'token-cleaner', 'certificate-controller'))
    return checkExpiry(write);
  // `cronjob-rules` validates this reason.
  if (isKind(object, jobs) && isFrom(request, 'cronjob-controller')) return undefined;
  return guardedKinds.has(object.kind) ? `no rule lets it delete a ${object.kind}` : undefined;
}

/** The collector confirms with the API server that each owner is gone, and names the dependent's version. */
function checkGarbage({ object, state }: Write): Problem {
  const { ownerReferences = [] } = object.metadata;
  if (ownerReferences.length === 0) return 'it has no owners';
  for (const reference of ownerReferences) {
    const owner = ownerOf(object, reference, state);
    if (owner !== undefined && !hasWaitedFor('foregroundDeletion', owner, state))
      return `its owner ${objectLabel(owner)} still exists`;
  }
  return undefined;
}

function checkNamespace({ object: { kind, metadata }, request, state }: Write): Problem {
  if (metadata.namespace === undefined) return 'it is in no namespace';
  const namespace = state.get(namespaces, undefined, metadata.namespace);
  if (namespace !== undefined && !isTerminating(namespace)) return 'its namespace is not being deleted';
  const isKnown = (pod: ApiObject): boolean =>
    pod.metadata.namespace === metadata.namespace &&
    state.history.track(pod.metadata.uid)![0]!.atMillis < request.decidedAfterMillis;
  return kind !== 'Pod' && state.list(pods).some(isKnown) ? 'its namespace still has pods' : undefined;
}

function checkOldReplicaSet({ object, view, state }: Write<ReplicaSet>): Problem {
  return unlessAny(
    controllerUidsOf(state.history, object).flatMap((uid) => view.versions(deployments, uid)),
    (deployment) =>
      unlessAny(view.dependents(replicaSets, deployment.metadata.uid, 'batch'), ({ objects }) => {
        const { revisionHistoryLimit: limit = 10 } = deployment.spec;
        const current = currentReplicaSet(deployment, objects);
        const old = objects.filter((one) => one !== current);
        const set = old.find((one) => isSameObject(one, object));
        if (set === undefined) return `it is not an old ReplicaSet of ${objectLabel(deployment)}`;
        if (replicasOf(set) + (set.status?.replicas ?? 0) > 0) return 'it still has replicas';
        const newer = old.filter((one) => one !== set && revisionOf(one) >= revisionOf(set)).length;
        return newer >= limit
          ? undefined
          : `only ${newer} old revisions are newer, and revisionHistoryLimit is ${limit}`;
      }),
    'it belongs to no Deployment',
  );
}

function checkOldRevision({ object, view, state }: Write<ControllerRevision>): Problem {
  const owners = controllerUidsOf(state.history, object).flatMap((uid) => [
    ...view.versions(statefulSets, uid),
    ...view.versions(daemonSets, uid),
  ]);
  const check = (
    owner: RevisionedOwner,
    all: readonly ControllerRevision[],
    own: readonly Pod[],
  ): Problem => {
    const { revisionHistoryLimit: limit = 10, template } = owner.spec;
    const current = all.filter((one) => isSameTemplate(templateOfRevision(one), template));
    if (current.length === 1 && isSameObject(current[0]!, object))
      return `it has the current template of ${objectLabel(owner)}`;
    const selected = own.filter((pod) => isPodActive(pod) && selects(selectorOf(owner), pod.metadata.labels));
    if (usesRevision(owner, selected, object)) return `${objectLabel(owner)} still uses it`;
    const { revision } = all.find((one) => isSameObject(one, object)) ?? object;
    const kept = all.filter(
      (one) => one.revision >= revision || current.includes(one) || usesRevision(owner, own, one),
    );
    const count = kept.length - Math.min(1, current.length);
    return count > limit
      ? undefined
      : `${objectLabel(owner)} has only ${count} old revisions, and revisionHistoryLimit is ${limit}`;
  };
  return unlessAny(owners, (owner) =>
    unlessAny(view.dependents(controllerRevisions, owner.metadata.uid, 'batch'), (all) =>
      unlessAny(view.dependents(pods, owner.metadata.uid, 'batch'), (own) =>
        check(owner, all.objects, own.objects),
      ),
    ),
  );
}

function checkReclaim({ object, view, state }: Write<PersistentVolume>): Problem {
  return unlessAny(view.versions(persistentVolumes, object.metadata.uid), ({ spec }) => {
    const { claimRef, persistentVolumeReclaimPolicy: policy } = spec;
    if (policy !== 'Delete') return `its reclaim policy is ${policy}`;
    if (claimRef?.uid === undefined) return 'no claim has released it';
    const claim = state.byUid(claimRef.uid) as PersistentVolumeClaim | undefined;
    if (claim?.spec.volumeName && claim.spec.volumeName !== object.metadata.name) return undefined;
    return claim && `${objectLabel(claim)} still exists`;
  });
}

/** Except for a certificate request, the deletion names the version, so a stale cache cannot justify it. */
function checkExpiry({ object, view }: Write): Problem {
  const dueMillis = Math.min(
    ...[object, ...view.versions(certificateSigningRequests, object.metadata.uid)].map(expiryOf),
  );
  if (dueMillis === Infinity) return 'it does not expire';
  return view.mayBeAfter(dueMillis) ? undefined : `it expires only at ${formatTime(dueMillis)}`;
}
