import { isPodActive, isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { Job } from '../../../../../src/api/types/batch.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { jobs, pods as podResource } from '../../../../../src/client/resources.ts';
import { tracksOfKind } from '../../../../cluster/cluster-state.ts';
import { conditionOf, indexOf, trackingFinalizer } from '../../workloads/job-pods.ts';
import {
  backoffMillis,
  containersOf,
  expandIndexes,
  indexFailureOf,
  isManaged,
  meetsSuccessPolicy,
} from '../../workloads/job-policies.ts';
import { isIndexOpen, jobOf } from '../../workloads/job-rules.ts';
import {
  controllerRefOf,
  controllerUidOf,
  hasFinalizer,
  isStopping,
  isTerminating,
  sumOf,
} from '../../workloads/objects.ts';
import { mayRejectPod } from './admission.ts';
import { afterExpectations } from './expectations.ts';
import { discrepancy, mismatch, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';
import { ownershipDiscrepancies } from './workloads.ts';

export function isFinished(job: Job): boolean {
  return conditionOf(job, 'Complete', 'Failed') !== undefined;
}

export function* jobDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const job of snapshot.state.list(jobs).filter((one) => isManaged(one) && !isTerminating(one))) {
    const pods = snapshot.controlledBy(job);
    // The controller also writes no status while it still expects a pod that it has created.
    for (const one of [...sizeDiscrepancies(job, pods, snapshot), ...countDiscrepancies(job, pods, snapshot)])
      yield { ...one, ...afterExpectations(job, snapshot) };
  }
}

function* countDiscrepancies(job: Job, pods: readonly Pod[], snapshot: Snapshot): Iterable<Discrepancy> {
  // With a limit per index, a failed pod is retained until its replacement exists.
  const mayRetain = job.spec.backoffLimitPerIndex !== undefined && !isFinished(job);
  for (const pod of pods.filter((one) => isPodTerminal(one) && hasFinalizer(one, trackingFinalizer)))
    if (!mayRetain || (pod.status?.phase === 'Succeeded' && !isTerminating(pod)))
      yield discrepancy(job, `has not counted the pod ${pod.metadata.name}`);
  if (isFinished(job) || mayRejectPod(job, job.spec.template, snapshot)) return;
  const active = pods.filter(isPodActive);
  yield* statusDiscrepancies(job, { active: active.length, ready: active.filter(isPodReady).length });
}

function* sizeDiscrepancies(job: Job, pods: readonly Pod[], snapshot: Snapshot): Iterable<Discrepancy> {
  const { parallelism = 1, completions, backoffLimit = 6, suspend, template } = job.spec;
  const { succeeded = 0, failed = 0, startTime } = job.status ?? {};
  const active = pods.filter(isPodActive).length;
  if (isFinished(job)) {
    // A pod can be given to a Job that has just finished.
    const isOwn = ({ metadata }: Pod) =>
      snapshot.state.history
        .track(metadata.uid)!
        .every(({ object }) => controllerUidOf(object) === job.metadata.uid);
    if (pods.filter(isPodActive).some(isOwn))
      yield discrepancy(job, `is finished but has ${active} active pods`);
    return;
  }
  const restarts = sumOf(pods.filter(isPodActive).flatMap(containersOf), (one) => one.restartCount);
  const isOver =
    (template.spec.restartPolicy === 'OnFailure' && restarts >= Math.max(1, backoffLimit)) ||
    conditionOf(job, 'FailureTarget', 'SuccessCriteriaMet') !== undefined ||
    failed > backoffLimit ||
    indexFailureOf(job) !== undefined ||
    meetsSuccessPolicy(job, expandIndexes(job.status?.completedIndexes)) ||
    (completions === undefined ? succeeded > 0 && active === 0 : succeeded >= completions) ||
    (suspend !== true &&
      (snapshot.millisSince(startTime) ?? 0) > 1000 * (job.spec.activeDeadlineSeconds ?? Infinity));
  const stopping = pods.filter(isStopping).length;
  if (isOver) {
    if (stopping === 0 || active > 0) yield discrepancy(job, 'is done but not marked Complete or Failed');
    return;
  }
  const open = (completions ?? Infinity) - succeeded - expandIndexes(job.status?.failedIndexes).length;
  const needed = suspend === true ? 0 : Math.min(parallelism, open);
  const present = active + (job.spec.podReplacementPolicy === 'Failed' ? stopping : 0);
  const problem = `has ${active} active pods instead of ${needed}`;
  const indexes = new Set(
    pods
      .filter(isPodActive)
      .map(indexOf)
      .filter((index) => isIndexOpen(job, index)),
  );
  if (job.spec.completionMode === 'Indexed' && indexes.size < active)
    yield discrepancy(job, 'runs an index that it does not need');
  const isDraining = suspend !== true && completions === undefined && succeeded > 0;
  if (active > needed && !isDraining) yield discrepancy(job, problem);
  if (
    present < needed &&
    (completions !== undefined || succeeded === 0) &&
    !mayRejectPod(job, template, snapshot)
  )
    yield discrepancy(job, problem, { isProgress: snapshot.nowMillis < latestRetryMillis(job, snapshot) });
}

/** Returns when the backoff ends at the latest. It counts from a timestamp of the failed pod's node. */
function latestRetryMillis(job: Job, { state, health: { clockErrorMillis } }: Snapshot): number {
  const tracks = tracksOfKind(state.history.ownedBy(job.metadata.uid), podResource);
  const ends = tracks.flatMap(
    (track) =>
      track.find(({ object }) => isPodTerminal(object)) ??
      track.find(({ object }) => isTerminating(object)) ??
      [],
  );
  const resets = ends.filter(
    ({ object }) =>
      object.status?.phase === 'Succeeded' &&
      job.spec.backoffLimitPerIndex === undefined &&
      controllerUidOf(state.byUid(object.metadata.uid) ?? job) === job.metadata.uid,
  );
  // Timestamps have whole seconds.
  const sinceMillis = Math.max(...resets.map(({ atMillis }) => atMillis)) - clockErrorMillis - 1000;
  const failures = ends
    .filter((one) => one.atMillis > sinceMillis && !resets.includes(one))
    .map(({ atMillis }) => atMillis);
  const count = Math.max(failures.length, job.status?.succeeded ? 0 : (job.status?.failed ?? 0));
  return Math.max(...failures) + backoffMillis(count) + clockErrorMillis;
}

export function* trackingDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const pod of snapshot.pods) {
    const { kind = 'Job' } = controllerRefOf(pod) ?? {};
    const job = jobOf(pod, snapshot.state);
    if (kind !== 'Job' || (job !== undefined && !isManaged(job))) continue;
    const isCounted = job !== undefined && !isTerminating(job) && !isFinished(job);
    if (hasFinalizer(pod, trackingFinalizer) ? !isCounted : isCounted && isPodActive(pod))
      yield discrepancy(
        pod,
        `${isCounted ? 'lacks' : 'keeps'} the tracking finalizer`,
        job && afterExpectations(job, snapshot),
      );
  }
  for (const job of snapshot.state.list(jobs)) {
    if (isTerminating(job) || !isManaged(job) || isFinished(job)) continue;
    const { suspend = false, activeDeadlineSeconds } = job.spec;
    const found = [
      ...ownershipDiscrepancies(job, snapshot),
      ...statusDiscrepancies(job, { terminating: snapshot.controlledBy(job).filter(isStopping).length }),
      ...mismatch(job, 'being Suspended', !!conditionOf(job, 'Suspended'), suspend),
      ...(suspend ? [] : mismatch(job, 'having a startTime', !!job.status?.startTime, true)),
    ];
    for (const one of found) yield { ...one, ...afterExpectations(job, snapshot) };
    if (!suspend && activeDeadlineSeconds)
      yield discrepancy(job, 'awaits its deadline', { isProgress: true });
  }
}
