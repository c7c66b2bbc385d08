import { isPodActive, isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { Job } from '../../../../../src/api/types/batch.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { cronJobs, jobs } from '../../../../../src/client/resources.ts';
import { mayRejectPod } from './admission.ts';
import { afterExpectations } from './expectations.ts';
import { conditionOf, trackingFinalizer } from '../../workloads/job-pods.ts';
import { expandIndexes, indexFailureOf, meetsSuccessPolicy } from '../../workloads/job-policies.ts';
import { isTerminating } from '../../workloads/objects.ts';
import {
  discrepancy,
  statusDiscrepancies,
  waitMillisMax,
  type Discrepancy,
  type Snapshot,
} from './snapshot.ts';

/** After more failures, the backoff of 10 s, doubling each time, is too long to await the next pod. */
const awaitedFailuresMax = 2;

export function isFinished(job: Job): boolean {
  return conditionOf(job, 'Complete', 'Failed') !== undefined;
}

/** A Job runs the pods that it still needs, counts the finished ones, and is marked when it is done. */
export function* jobDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  for (const job of state.list(jobs)) {
    const { managedBy = 'kubernetes.io/job-controller' } = job.spec;
    if (isTerminating(job) || managedBy !== 'kubernetes.io/job-controller') continue;
    const pods = snapshot.controlledBy(job);
    const active = pods.filter(isPodActive);
    // With a limit per index, a failed pod is retained until its replacement exists.
    const mayRetain = job.spec.backoffLimitPerIndex !== undefined && !isFinished(job);
    const uncounted = pods
      .filter((pod) => !mayRetain || (pod.status?.phase === 'Succeeded' && !isTerminating(pod)))
      .find((pod) => isPodTerminal(pod) && pod.metadata.finalizers?.includes(trackingFinalizer));
    if (uncounted !== undefined)
      yield discrepancy(
        job,
        `has not counted the pod ${uncounted.metadata.name}`,
        afterExpectations(job, snapshot),
      );
    const problem = isFinished(job)
      ? finishedProblem(job, active, snapshot)
      : unfinishedProblem(job, pods, snapshot);
    // The backoff counts from a timestamp of the failed pod's node.
    const hasFailed = (job.status?.failed ?? 0) > 0 || pods.some(({ status }) => status?.phase === 'Failed');
    const extraMillis = hasFailed ? Math.min(snapshot.health.clockErrorMillis, waitMillisMax) : 0;
    if (problem !== undefined)
      yield discrepancy(job, problem, { extraMillis, ...afterExpectations(job, snapshot) });
    if (mayRejectPod(job, job.spec.template, snapshot)) continue;
    // The controller writes no status while it still expects a pod that it has created.
    const actual = { active: active.length, ready: active.filter(isPodReady).length };
    for (const one of statusDiscrepancies(job, actual)) yield { ...one, ...afterExpectations(job, snapshot) };
  }
  for (const cronJob of state.list(cronJobs).filter((one) => !isTerminating(one))) {
    for (const { uid, name } of cronJob.status?.active ?? []) {
      const job = state.byUid(uid) as Job | undefined;
      if (job === undefined || isFinished(job))
        yield discrepancy(cronJob, `still lists the Job ${name} as active`);
    }
  }
}

function finishedProblem(job: Job, active: readonly Pod[], snapshot: Snapshot): string | undefined {
  if (active.length > 0) return `is finished but has ${active.length} active pods`;
  const { ttlSecondsAfterFinished = Infinity } = job.spec;
  const ageMillis = snapshot.millisSince(conditionOf(job, 'Complete', 'Failed')?.lastTransitionTime) ?? -1;
  return ageMillis > 1000 * ttlSecondsAfterFinished ? 'has outlived ttlSecondsAfterFinished' : undefined;
}

function unfinishedProblem(job: Job, pods: readonly Pod[], snapshot: Snapshot): string | undefined {
  const {
    parallelism = 1,
    completions,
    backoffLimit = 6,
    activeDeadlineSeconds = Infinity,
    suspend,
    template,
  } = job.spec;
  const { succeeded = 0, failed = 0, startTime } = job.status ?? {};
  const active = pods.filter(isPodActive).length;
  const isOver =
    conditionOf(job, 'FailureTarget', 'SuccessCriteriaMet') !== undefined ||
    failed > backoffLimit ||
    indexFailureOf(job) !== undefined ||
    meetsSuccessPolicy(job, expandIndexes(job.status?.completedIndexes)) ||
    (completions === undefined ? succeeded > 0 && active === 0 : succeeded >= completions) ||
    (suspend !== true && (snapshot.millisSince(startTime) ?? 0) > 1000 * activeDeadlineSeconds);
  const hasTerminating = pods.some((pod) => isTerminating(pod) && !isPodTerminal(pod));
  if (isOver) return hasTerminating && active === 0 ? undefined : 'is done but not marked Complete or Failed';
  const needed = suspend === true ? 0 : Math.min(parallelism, (completions ?? Infinity) - succeeded);
  const failures = Math.max(failed, pods.filter(({ status }) => status?.phase === 'Failed').length);
  const mayLack =
    hasTerminating ||
    (completions === undefined && succeeded > 0) ||
    failures >
      (snapshot.health.clockErrorMillis <= waitMillisMax && job.spec.backoffLimitPerIndex === undefined
        ? awaitedFailuresMax
        : 0) ||
    mayRejectPod(job, template, snapshot);
  return active > needed || (active < needed && !mayLack)
    ? `has ${active} active pods instead of ${needed}`
    : undefined;
}
