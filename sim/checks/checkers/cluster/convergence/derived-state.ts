import { isPodActive } from '../../../../../src/api/pods/state.ts';
import { deployments, statefulSets } from '../../../../../src/client/resources.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { discrepancy, type Discrepancy, type Snapshot } from './snapshot.ts';

/** What components derive from other objects equals a new computation from the store. */
export function* derivedDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  yield* rolloutDiscrepancies(snapshot);
  yield* podDiscrepancies(snapshot);
}

/** A finished rollout is reported as finished, and its history is pruned. */
function* rolloutDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const deployment of snapshot.state.list(deployments)) {
    const { metadata, spec, status = {} } = deployment;
    if (
      isTerminating(deployment) ||
      spec.paused === true ||
      status.observedGeneration !== metadata.generation
    )
      continue;
    if (
      [status.replicas, status.updatedReplicas, status.availableReplicas].some(
        (count = 0) => count !== spec.replicas,
      )
    )
      continue;
    if (status.conditions?.find(({ type }) => type === 'Available')?.status !== 'True')
      yield discrepancy(deployment, 'is not Available although all its pods are');
    const sets = snapshot.controlledBy(deployment, 'ReplicaSet').filter((set) => !isTerminating(set));
    if (sets.length - 1 > (spec.revisionHistoryLimit ?? 10))
      yield discrepancy(deployment, 'has more old ReplicaSets than its revisionHistoryLimit');
  }
  for (const set of snapshot.state.list(statefulSets)) {
    const { spec, status } = set;
    if (isTerminating(set) || status === undefined || spec.updateStrategy?.type === 'OnDelete') continue;
    const isComplete = [status.replicas, status.updatedReplicas, status.readyReplicas].every(
      (count) => count === spec.replicas,
    );
    if (isComplete && status.currentRevision !== status.updateRevision)
      yield discrepancy(set, 'has not advanced its currentRevision although all its pods are updated');
  }
}

function* podDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const pod of snapshot.pods.filter(isPodActive)) {
    const { nodeName, activeDeadlineSeconds = Infinity, terminationGracePeriodSeconds = 30 } = pod.spec;
    if (!snapshot.isLive(nodeName)) continue;
    if ((snapshot.millisSince(pod.status?.startTime) ?? 0) > 1000 * activeDeadlineSeconds)
      yield discrepancy(pod, 'has outlived activeDeadlineSeconds', {
        extraMillis: 1000 * terminationGracePeriodSeconds,
      });
    if (pod.status?.conditions?.some(({ type, status }) => type === 'PodScheduled' && status === 'False'))
      yield discrepancy(pod, 'is bound but reported as not scheduled');
  }
}
