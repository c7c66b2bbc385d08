import { isPodActive, isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { StatefulSet } from '../../../../../src/api/types/apps.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import {
  persistentVolumeClaims,
  pods as podResource,
  statefulSets,
} from '../../../../../src/client/resources.ts';
import { controllerUidOf, hasRevision, isTerminating } from '../../workloads/objects.ts';
import {
  claimNamesOf,
  isDoomed,
  isUpdateComplete,
  ordinalOf,
  ordinalsOf,
} from '../../workloads/statefulset-rules.ts';
import { mayBeRejected, mayRejectPod } from './admission.ts';
import { afterExpectations } from './expectations.ts';
import { discrepancy, mismatch, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';
import { availabilityProgress, currentPodTest, ownershipDiscrepancies } from './workloads.ts';

export function* statefulSetDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const set of snapshot.state.list(statefulSets)) {
    if (isTerminating(set)) continue;
    const { metadata, spec } = set;
    const pods = membersOf(set, snapshot.controlledBy(set));
    const isCurrent = currentPodTest(set, snapshot, set.status?.updateRevision);
    if (isCurrent === undefined) {
      if (!mayBeRejected(metadata.namespace, 'ControllerRevision', snapshot))
        yield discrepancy(set, 'has no revision for its template');
      continue;
    }
    const problem = nextStep(set, pods, isCurrent, snapshot);
    if (problem !== undefined) yield discrepancy(set, problem, afterExpectations(set, snapshot));
    yield* availabilityProgress(set, pods, spec.minReadySeconds, snapshot);
    yield* statusDiscrepancies(set, {
      observedGeneration: metadata.generation,
      replicas: pods.length,
      readyReplicas: pods.filter(isPodReady).length,
      availableReplicas: snapshot.availableCount(pods, spec.minReadySeconds),
      updatedReplicas: pods.filter((pod) => !isTerminating(pod) && isCurrent(pod)).length,
    });
  }
}

/** Returns what the controller has to do next, if anything. */
function nextStep(
  set: StatefulSet,
  pods: readonly Pod[],
  isCurrent: (pod: Pod) => boolean,
  snapshot: Snapshot,
): string | undefined {
  const { podManagementPolicy, updateStrategy, minReadySeconds } = set.spec;
  const names = ordinalsOf(set).map((ordinal) => `${set.metadata.name}-${ordinal}`);
  const byName = new Map(pods.map((pod) => [pod.metadata.name, pod]));
  const isHealthy = (pod: Pod | undefined): boolean =>
    pod !== undefined && isPodActive(pod) && snapshot.availableCount([pod], minReadySeconds) === 1;
  const isOrdered = podManagementPolicy !== 'Parallel';
  for (const name of names) {
    const pod = byName.get(name);
    if (pod === undefined) {
      const isTaken = snapshot.state.get(podResource, set.metadata.namespace, name) !== undefined;
      if (!isTaken && canCreate(set, name, snapshot)) return `has not created the pod ${name}`;
      // A Parallel set creates its pods in batches, and a failed batch ends the reconcile.
      if (isOrdered || snapshot.state.exemptions.grant('exempt-blocked-ordinal', set.metadata.uid, true))
        return undefined;
      continue;
    }
    if (isPodTerminal(pod) && !isTerminating(pod)) return `has not replaced the finished pod ${name}`;
    if (isOrdered && !isHealthy(pod)) return undefined;
  }
  const condemned = pods.filter(({ metadata }) => !names.includes(metadata.name));
  const isUnblocked = !isOrdered || condemned.every(isHealthy) || condemned.length === 1;
  const excess = condemned.find((pod) => !isTerminating(pod));
  if (excess !== undefined && isUnblocked) return `has not deleted the pod ${excess.metadata.name}`;
  if (
    updateStrategy?.type === 'OnDelete' ||
    condemned.length > 0 ||
    !names.every((name) => isHealthy(byName.get(name)))
  )
    return undefined;
  const outdated = names
    .slice(updateStrategy?.rollingUpdate?.partition ?? 0)
    .findLast((name) => !isCurrent(byName.get(name)!));
  return outdated && `has not updated the pod ${outdated}`;
}

function mayNotCreate(set: StatefulSet, snapshot: Snapshot): boolean {
  const { template, volumeClaimTemplates = [] } = set.spec;
  return (
    mayRejectPod(set, template, snapshot) ||
    (volumeClaimTemplates.length > 0 &&
      mayBeRejected(set.metadata.namespace, 'PersistentVolumeClaim', snapshot))
  );
}

function canCreate(set: StatefulSet, name: string, snapshot: Snapshot): boolean {
  return (
    !claimsOf(set, name, snapshot).some((claim) => isDoomed(claim, name)) && !mayNotCreate(set, snapshot)
  );
}

function claimsOf(set: StatefulSet, podName: string, { state }: Snapshot) {
  return claimNamesOf(set, podName).map((name) =>
    state.get(persistentVolumeClaims, set.metadata.namespace, name),
  );
}

function membersOf(set: StatefulSet, pods: readonly Pod[]): readonly Pod[] {
  return pods.filter(({ metadata }) => ordinalOf(set, metadata.name) >= 0);
}

export function* memberDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const set of snapshot.state.list(statefulSets)) {
    const { metadata, spec, status } = set;
    if (isTerminating(set) || status === undefined || mayNotCreate(set, snapshot)) continue;
    yield* ownershipDiscrepancies(set, snapshot, membersOf(set, snapshot.pods));
    const pods = membersOf(set, snapshot.controlledBy(set)).filter((pod) => !isTerminating(pod));
    yield* statusDiscrepancies(set, {
      currentReplicas: pods.filter((pod) => hasRevision(pod, status.currentRevision)).length,
    });
    if (isUpdateComplete(set))
      yield* mismatch(set, 'currentRevision', status.currentRevision, status.updateRevision);
    const isOwned = spec.persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete';
    for (const pod of pods) {
      const { name, uid } = pod.metadata;
      const claims = ordinalsOf(set).includes(ordinalOf(set, name)) ? claimsOf(set, name, snapshot) : [];
      const wrongOwners = new Set([uid, isOwned ? undefined : metadata.uid]);
      const isWaiting = pod.status?.phase === 'Pending' && canCreate(set, name, snapshot);
      if (claims.some((claim) => (claim ? wrongOwners.has(controllerUidOf(claim)) : isWaiting)))
        yield discrepancy(pod, 'lacks a claim with the right owner', afterExpectations(set, snapshot));
    }
  }
}
