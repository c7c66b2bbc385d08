import { mapOf } from '../../../../src/api/formats/json.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { StatefulSet } from '../../../../src/api/types/apps.ts';
import type { ApiObject, OwnerReference } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import {
  controllerRevisions,
  persistentVolumeClaims,
  pods,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { selects } from '../cluster/scheduling-rules.ts';
import {
  controllerRefOf,
  controllerUidOf,
  controllerUidsOf,
  hasRevision,
  isSameTemplate,
  isTerminating,
  isUpdated,
  replicasOf,
  resolveCount,
  revisionLabel,
  templateOfRevision,
} from './objects.ts';
import { checkPodWrite, type PodDecision } from './pod-decision.ts';
import { isFrom, unlessAny, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

export class StatefulSetRules extends WorkloadChecker {
  readonly name = 'statefulset-rules';

  protected check(write: Write): Problem {
    const { object, previous, isDeletion, request } = write;
    if (!isFrom(request, 'statefulset-controller')) return undefined;
    if (isKind(object, persistentVolumeClaims)) return checkClaimOwners(write);
    if ((previous !== undefined && !isDeletion) || !isKind(object, pods)) return undefined;
    this.exercised = true;
    return checkPodWrite(write as Write<Pod>, statefulSets, checkCreation, checkDeletion);
  }
}

function checkCreation(decision: PodDecision<StatefulSet>): Problem {
  const { owner: set, pod } = decision;
  const ordinals = ordinalsOf(set);
  const ordinal = ordinalOf(set, pod.metadata.name);
  if (!ordinals.includes(ordinal))
    return `has ${ordinals.length} replicas, starting at ${firstOrdinalOf(set)}`;
  const blocker = ordinals.find((one) => one < ordinal && isOrdered(set) && !mayBeHealthy(decision, one));
  if (blocker !== undefined) return `is OrderedReady, and ${nameOf(set, blocker)} is not available`;
  return checkIdentity(decision) ?? checkTemplate(decision, ordinal);
}

function checkIdentity({ owner: set, pod, view }: PodDecision<StatefulSet>): Problem {
  const { name, namespace } = pod.metadata;
  const { serviceName = '', volumeClaimTemplates = [] } = set.spec;
  if (pod.spec.hostname !== name) return `must give it the host name ${name}`;
  if (serviceName !== '' && pod.spec.subdomain !== serviceName)
    return `must give it the subdomain ${serviceName}`;
  for (const { metadata } of volumeClaimTemplates) {
    const claimName = `${metadata.name}-${name}`;
    const volume = pod.spec.volumes?.find((one) => one.name === metadata.name);
    if (mapOf(volume?.['persistentVolumeClaim'])['claimName'] !== claimName)
      return `must give it the claim ${claimName}`;
    const isClaim = (claim: ApiObject | undefined): boolean =>
      claim?.metadata.name === claimName && claim.metadata.namespace === namespace;
    const existed = view
      .tracks(persistentVolumeClaims)
      .some(
        (track) => isClaim(track[0]!.object) && view.versionsOf(persistentVolumeClaims, track).some(isClaim),
      );
    if (!existed) return `has not created its claim ${claimName}`;
  }
  return undefined;
}

function checkTemplate({ owner: set, pod, view, state }: PodDecision<StatefulSet>, ordinal: number): Problem {
  const isCurrent = isUpdated(state.history, set, pod);
  const { currentRevision } = set.status ?? {};
  if (ordinal >= partitionOf(set)) return isCurrent === false ? 'has another template' : undefined;
  if (pod.metadata.labels?.[revisionLabel] === currentRevision) return undefined;
  // The controller falls back to the newest template if it does not find the revision.
  return unlessAny(view.dependents(controllerRevisions, set.metadata.uid, 'batch'), ({ objects }) =>
    objects.some(({ metadata }) => metadata.name === currentRevision)
      ? `has partition ${partitionOf(set)}, so the pod must keep revision ${currentRevision}`
      : undefined,
  );
}

function checkDeletion(decision: PodDecision<StatefulSet>): Problem {
  const { owner: set, pod, siblings } = decision;
  const ordinals = ordinalsOf(set);
  const ordinal = ordinalOf(set, pod.metadata.name);
  if (ordinals.includes(ordinal)) return isPodTerminal(pod) ? undefined : checkUpdate(decision, ordinal);
  if (!isOrdered(set)) return undefined;
  const higher = siblings.find(({ metadata: { name } }) => {
    const other = ordinalOf(set, name);
    return other > ordinal && !ordinals.includes(other);
  });
  if (higher !== undefined) return `is OrderedReady, and ${higher.metadata.name} still exists`;
  const blocker = ordinals.find((one) => !mayBeHealthy(decision, one));
  return blocker === undefined ? undefined : `is OrderedReady, and ${nameOf(set, blocker)} is not available`;
}

function checkUpdate(decision: PodDecision<StatefulSet>, ordinal: number): Problem {
  const { owner: set, pod, siblings, state, view } = decision;
  const { type, rollingUpdate } = set.spec.updateStrategy ?? {};
  if (
    isUpdated(state.history, set, pod) === true &&
    !state.exemptions.grant(
      'exempt-adopted-revision',
      pod.metadata.uid,
      hasAdoptedTemplate(decision) && mayBeSuperseded(decision),
    )
  )
    return `needs it for its ${replicasOf(set)} replicas, and it has the current template`;
  if (type === 'OnDelete') return 'has the OnDelete update strategy';
  if (ordinal < partitionOf(set)) return `has partition ${partitionOf(set)}`;
  // Replacing an unavailable pod reduces no availability. OrderedReady nevertheless waits for it.
  if (
    !isOrdered(set) &&
    (pod.status?.phase !== 'Running' || view.mayBeUnavailable(pod, set.spec.minReadySeconds))
  )
    return undefined;
  const isOutdated = (one: number): boolean =>
    siblings.some(
      (other) => other.metadata.name === nameOf(set, one) && isUpdated(state.history, set, other) === false,
    );
  // Pods are updated from the highest ordinal down. Those below the partition count only with OrderedReady.
  const updatable = ordinalsOf(set).filter((one) => one >= partitionOf(set));
  const blockers = (isOrdered(set) ? ordinalsOf(set) : updatable).filter(
    (one) => one !== ordinal && (!mayBeHealthy(decision, one) || (one > ordinal && isOutdated(one))),
  );
  const maxUnavailable = Math.max(
    1,
    resolveCount(rollingUpdate?.maxUnavailable ?? 1, updatable.length, 'down'),
  );
  if (blockers.length < maxUnavailable) return undefined;
  const names = blockers.map((one) => nameOf(set, one)).join(', ');
  return `must wait for ${names} to be updated and available, because maxUnavailable is ${maxUnavailable}`;
}

/** Reports whether the set has adopted a revision that a set of another name created for the same template. */
function hasAdoptedTemplate({ owner: set, state }: PodDecision<StatefulSet>): boolean {
  return [...state.history.ownedBy(set.metadata.uid)]
    .map(([first]) => first!.object)
    .some(
      (one) =>
        isKind(one, controllerRevisions) &&
        controllerRefOf(one)?.name !== set.metadata.name &&
        isSameTemplate(templateOfRevision(one), set.spec.template),
    );
}

/** Reports whether the pod can have appeared to lack the newest of the set's revisions of its template. */
function mayBeSuperseded({ owner: set, pod, view }: PodDecision<StatefulSet>): boolean {
  const { selector, template } = set.spec;
  return [...view.dependents(controllerRevisions, set.metadata.uid, 'batch')].some(({ objects }) => {
    const equal = objects.filter(
      (one) => selects(selector, one.metadata.labels) && isSameTemplate(templateOfRevision(one), template),
    );
    const own = equal.find(({ metadata }) => hasRevision(pod, metadata.name));
    return own === undefined || equal.some((one) => one !== own && one.revision >= own.revision);
  });
}

/** An owner reference makes the garbage collector delete a claim, so the retention policy must allow it. */
function checkClaimOwners({ object: claim, previous, view, state }: Write): Problem {
  const isNew = ({ uid }: OwnerReference): boolean =>
    previous?.metadata.ownerReferences?.some((one) => one.uid === uid) !== true;
  const owner = claim.metadata.ownerReferences?.find(isNew);
  if (owner === undefined) return undefined;
  const setUids =
    owner.kind === 'Pod'
      ? new Set(state.history.track(owner.uid)?.map(({ object }) => controllerUidOf(object)))
      : [owner.uid];
  return unlessAny(
    [...setUids].flatMap((uid) => view.versions(statefulSets, uid)),
    (set) => {
      const { whenDeleted, whenScaled } = set.spec.persistentVolumeClaimRetentionPolicy ?? {};
      const action = `made ${owner.kind} ${owner.name} an owner of ${objectLabel(claim)}, but ${objectLabel(set)}`;
      if (owner.kind !== 'Pod')
        return whenDeleted === 'Delete' ? undefined : `${action} has whenDeleted: Retain`;
      if (whenScaled !== 'Delete') return `${action} has whenScaled: Retain`;
      return ordinalsOf(set).includes(ordinalOf(set, owner.name))
        ? `${action} needs that pod for its ${replicasOf(set)} replicas`
        : undefined;
    },
  );
}

function mayBeHealthy({ owner: set, siblings, view }: PodDecision<StatefulSet>, ordinal: number): boolean {
  const name = nameOf(set, ordinal);
  return siblings.some(
    (pod) =>
      pod.metadata.name === name && !isTerminating(pod) && view.mayBeAvailable(pod, set.spec.minReadySeconds),
  );
}

function isOrdered({ spec }: StatefulSet): boolean {
  return spec.podManagementPolicy !== 'Parallel';
}

function firstOrdinalOf({ spec }: StatefulSet): number {
  return spec.ordinals?.start ?? 0;
}

export function ordinalsOf(set: StatefulSet): readonly number[] {
  return Array.from({ length: replicasOf(set) }, (_, i) => firstOrdinalOf(set) + i);
}

/** Returns the lowest ordinal that a rolling update replaces. */
function partitionOf(set: StatefulSet): number {
  return firstOrdinalOf(set) + (set.spec.updateStrategy?.rollingUpdate?.partition ?? 0);
}

function nameOf({ metadata }: StatefulSet, ordinal: number): string {
  return `${metadata.name}-${ordinal}`;
}

/** Returns NaN if the name does not belong to the set. */
export function ordinalOf(set: StatefulSet, podName: string): number {
  const ordinal = Number(podName.slice(set.metadata.name.length + 1));
  return podName === nameOf(set, ordinal) ? ordinal : Number.NaN;
}

export function claimNamesOf({ spec }: StatefulSet, podName: string): readonly string[] {
  return (spec.volumeClaimTemplates ?? []).map(({ metadata }) => `${metadata.name}-${podName}`);
}

/** A claim that is being deleted, or that goes with an earlier pod, must not get a new pod. */
export function isDoomed(claim: ApiObject | undefined, podName: string): boolean {
  return claim !== undefined && (isTerminating(claim) || controllerRefOf(claim)?.name === podName);
}

export function checkClaimHandover({ object: pod, previous, view, state }: Write<Pod>): Problem {
  const { name, namespace, uid } = pod.metadata;
  return unlessAny(view.versions(statefulSets, controllerUidOf(pod)), (set) => {
    const isReleased =
      set.spec.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete' &&
      !ordinalsOf(set).includes(ordinalOf(set, name));
    const staysBehind = (claim: ApiObject | undefined): boolean =>
      claim !== undefined &&
      [undefined, set.metadata.uid].includes(controllerUidOf(claim)) &&
      !controllerUidsOf(state.history, claim).includes(uid);
    const claim = claimNamesOf(set, name).find((one) =>
      previous === undefined
        ? view.read(persistentVolumeClaims, namespace, one).every((read) => isDoomed(read, name))
        : isReleased && view.named(persistentVolumeClaims, namespace, one).every(staysBehind),
    );
    return (
      claim &&
      `${previous ? 'deleted' : 'created'} ${objectLabel(pod)} before its claim ${claim} was ready for that`
    );
  });
}

export function isUpdateComplete({ spec, status }: StatefulSet): boolean {
  const counts = [status?.replicas, status?.updatedReplicas, status?.readyReplicas];
  return counts.every((count = 0) => count === spec.replicas);
}

export function checkCurrentRevision({ object: set, previous, view }: Write<StatefulSet>): Problem {
  const { uid, namespace } = set.metadata;
  const before = previous?.status?.currentRevision;
  const isLost = (one: ApiObject | undefined): boolean =>
    !one || controllerUidOf(one) !== uid || !selects(set.spec.selector, one.metadata.labels);
  if (
    set.status?.currentRevision === before ||
    view.named(controllerRevisions, namespace, before).some(isLost)
  )
    return undefined;
  if (view.versions(statefulSets, uid).some(({ spec }) => isUpdateComplete({ ...set, spec })))
    return undefined;
  return `changed the currentRevision of ${objectLabel(set)} during an update`;
}
