import { isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { Deployment, ReplicaSet } from '../../../../../src/api/types/apps.ts';
import { deployments, replicaSets } from '../../../../../src/client/resources.ts';
import { conditionOf } from '../../workloads/job-pods.ts';
import { currentReplicaSet, isTerminating, replicasOf, revisionOf, sumOf } from '../../workloads/objects.ts';
import { boundsOf, isRolledOut, progressOf, wasResized } from '../../workloads/rollout-bounds.ts';
import { mayBeRejected } from './admission.ts';
import { discrepancy, mismatch, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';
import { ownershipDiscrepancies } from './workloads.ts';

const noDeadline = 2 ** 31 - 1;

export function* deploymentDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const deployment of snapshot.state.list(deployments)) {
    const sets = snapshot.controlledBy<ReplicaSet>(deployment, 'ReplicaSet');
    if (isTerminating(deployment) || sets.some(isTerminating)) continue;
    const { metadata } = deployment;
    const current = currentReplicaSet(deployment, sets);
    if (current === undefined && mayBeRejected(metadata.namespace, 'ReplicaSet', snapshot)) continue;
    const problem = rolloutProblem(deployment, current, sets, snapshot);
    if (problem !== undefined) yield discrepancy(deployment, problem);
    yield* statusDiscrepancies(deployment, {
      observedGeneration: metadata.generation,
      replicas: sumOf(sets, ({ status }) => status?.replicas ?? 0),
      updatedReplicas: current?.status?.replicas ?? 0,
      readyReplicas: sumOf(sets, ({ status }) => status?.readyReplicas ?? 0),
      availableReplicas: sumOf(sets, availableOf),
    });
  }
}

function rolloutProblem(
  deployment: Deployment,
  current: ReplicaSet | undefined,
  sets: readonly ReplicaSet[],
  snapshot: Snapshot,
): string | undefined {
  const { replicas = 1, paused, strategy } = deployment.spec;
  const old = sets.filter((set) => set !== current);
  const size = current === undefined ? 0 : replicasOf(current);
  const oldSize = sumOf(old, replicasOf);
  const stalled = `has ReplicaSets for ${size} new and ${oldSize} old pods instead of ${replicas} new ones, and could proceed`;
  if (paused === true) {
    const isScalable = sets.length > 0 && sets.filter((set) => replicasOf(set) > 0).length <= 1;
    return isScalable && size + oldSize !== replicas
      ? `is paused with ${size + oldSize} replicas instead of ${replicas}`
      : undefined;
  }
  if (strategy?.type === 'Recreate') {
    if (oldSize > 0) return stalled;
    if (old.some((set) => hasPods(set, snapshot))) return undefined;
  }
  if (current === undefined) return 'has no ReplicaSet for its template';
  if (oldSize === 0 || size > replicas) return size === replicas ? undefined : stalled;
  const { maxSurge, maxUnavailable } = boundsOf(deployment);
  const availableMin = replicas - maxUnavailable;
  const canGrow = size < replicas && size + oldSize < replicas + maxSurge;
  // Kubernetes scales nothing down while an old ReplicaSet still has more available pods than replicas.
  const canShrink =
    oldSize + availableOf(current) > availableMin && old.every((set) => availableOf(set) <= replicasOf(set));
  return canGrow || canShrink ? stalled : undefined;
}

/** The Recreate strategy waits for such a ReplicaSet. Its own goal limits how long it may keep its pods. */
function hasPods(set: ReplicaSet, snapshot: Snapshot): boolean {
  return !!set.status?.replicas || !snapshot.controlledBy(set).every(isPodTerminal);
}

function availableOf({ status }: ReplicaSet): number {
  return status?.availableReplicas ?? 0;
}

export function* rolloutReportDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const deployment of snapshot.state.list(deployments).filter((one) => !isTerminating(one))) {
    const { metadata, spec } = deployment;
    const sets = snapshot.controlledBy<ReplicaSet>(deployment, 'ReplicaSet');
    const current = currentReplicaSet(deployment, sets);
    yield* ownershipDiscrepancies(deployment, snapshot, snapshot.state.list(replicaSets));
    const { reason, lastUpdateTime } = progressOf(deployment) ?? {};
    const mayTimeOut =
      !spec.paused &&
      spec.progressDeadlineSeconds !== noDeadline &&
      reason !== 'NewReplicaSetAvailable' &&
      reason !== 'ProgressDeadlineExceeded';
    const isProgress =
      (snapshot.millisSince(lastUpdateTime) ?? Infinity) < 1000 * spec.progressDeadlineSeconds!;
    if (current === undefined) {
      // The deadline also runs while the Recreate strategy waits for old pods.
      if (mayTimeOut && isProgress)
        yield discrepancy(deployment, 'waits for its progress deadline', { isProgress });
      continue;
    }
    const available = sumOf(sets, availableOf);
    yield* statusDiscrepancies(deployment, {
      unavailableReplicas: Math.max(0, sumOf(sets, replicasOf) - available),
      terminatingReplicas: sumOf(sets, (set) => set.status?.terminatingReplicas ?? 0),
    });
    const isAvailable = available >= replicasOf(deployment) - boundsOf(deployment).maxUnavailable;
    yield* mismatch(deployment, 'being Available', !!conditionOf(deployment, 'Available'), isAvailable);
    if (reason !== 'ProgressDeadlineExceeded')
      yield* mismatch(deployment, 'being paused', reason === 'DeploymentPaused', spec.paused === true);
    const old = sets.filter((set) => set !== current);
    const idle = old.filter((set) => !isTerminating(set) && replicasOf(set) === 0 && !set.status?.replicas);
    if ((spec.paused || isRolledOut(deployment)) && idle.length > spec.revisionHistoryLimit!)
      yield discrepancy(deployment, 'has more old ReplicaSets than its revisionHistoryLimit');
    if (spec.paused) continue;
    const unscaled = sets.find((set) => replicasOf(set) > 0 && wasResized(deployment, set));
    if (unscaled !== undefined) yield discrepancy(unscaled, 'has not been scaled with its Deployment');
    const hasFailure = sets.some((set) => conditionOf(set, 'ReplicaFailure'));
    yield* mismatch(deployment, 'ReplicaFailure', !!conditionOf(deployment, 'ReplicaFailure'), hasFailure);
    if (spec.progressDeadlineSeconds === noDeadline)
      yield* mismatch(deployment, 'its progress', reason, undefined);
    else if (isRolledOut(deployment))
      yield* mismatch(deployment, 'its progress', reason, 'NewReplicaSetAvailable');
    else if (mayTimeOut)
      yield discrepancy(deployment, 'has not reported that its rollout has timed out', { isProgress });
    if (spec.strategy?.type === 'Recreate' && old.some((set) => hasPods(set, snapshot))) continue;
    if (old.some((set) => revisionOf(set) >= revisionOf(current)))
      yield discrepancy(current, 'is not the newest revision');
    yield* mismatch(deployment, 'its revision', revisionOf(deployment), revisionOf(current));
    yield* mismatch(current, 'minReadySeconds', current.spec.minReadySeconds ?? 0, spec.minReadySeconds ?? 0);
    for (const [key, value] of Object.entries(metadata.annotations ?? {}))
      if (!key.startsWith('kubectl.'))
        yield* mismatch(current, key, current.metadata.annotations?.[key], value);
  }
}
