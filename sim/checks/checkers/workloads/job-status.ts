/** Compares the status that the Job controller writes with what became of the Job's pods. */

import { parseTime } from '../../../../src/api/formats/time.ts';
import type { Job } from '../../../../src/api/types/batch.ts';
import { conditionOf, outcomeConditions, type PodOutcome } from './job-pods.ts';
import { deadlineOf, expandIndexes, indexFailureOf, listsIndex, meetsSuccessPolicy } from './job-policies.ts';
import { sumOf } from './objects.ts';
import type { Problem, Write } from './workload-checker.ts';

/** Returns what is untrue in a status, as the rest of a sentence whose subject is the Job. */
export function checkStatus(write: Write<Job>, outcomes: readonly PodOutcome[]): Problem {
  return (
    checkCounts(write, outcomes) ??
    checkIndexes(write, outcomes) ??
    checkStartTime(write) ??
    checkOutcome(write, outcomes)
  );
}

/** Reports whether the pods or the time can justify an outcome that stops the Job's remaining pods. */
export function mayEndEarly(job: Job, view: Write['view'], outcomes: readonly PodOutcome[]): boolean {
  const failedIndexes = new Set(
    outcomes
      .map(({ index }) => index)
      .filter((index) => checkFailedIndex(job, index, outcomes) === undefined),
  );
  return (
    failedIndexes.size > (job.spec.maxFailedIndexes ?? Infinity) ||
    meetsSuccessPolicy(job, succeededIndexesOf(outcomes)) ||
    ['BackoffLimitExceeded', 'DeadlineExceeded', 'PodFailurePolicy'].some(
      (reason) => checkFailure(job, reason, view, outcomes) === undefined,
    )
  );
}

function checkCounts({ object: job, previous }: Write<Job>, outcomes: readonly PodOutcome[]): Problem {
  const { succeeded = 0, failed = 0 } = job.status ?? {};
  const successes = countSuccesses(job, outcomes);
  const failures = outcomes.filter((one) => mayCountAsFailed(job, one)).length;
  if (succeeded > successes) return `has ${succeeded} succeeded pods, but only ${successes} have succeeded`;
  // Once a Job fails, its remaining pods count as failed.
  if (failed > (hasFailed(job) ? outcomes.length - succeeded : failures))
    return `has ${failed} failed pods, but only ${failures} count as failed`;
  for (const field of ['failed', 'succeeded'] as const) {
    const totalOf = ({ status }: Job): number =>
      (status?.[field] ?? 0) + (status?.uncountedTerminatedPods?.[field]?.length ?? 0);
    if (totalOf(job) < totalOf(previous!) && (field === 'failed' || job.spec.completionMode !== 'Indexed'))
      return `has ${totalOf(job)} ${field} pods, after ${totalOf(previous!)} before`;
  }
  return undefined;
}

function checkIndexes({ object: job, previous }: Write<Job>, outcomes: readonly PodOutcome[]): Problem {
  const { completedIndexes, failedIndexes } = job.status ?? {};
  const { completions = 0 } = job.spec;
  const succeeded = new Set(succeededIndexesOf(outcomes));
  const untrue = expandIndexes(completedIndexes).find((index) => !succeeded.has(index));
  if (untrue !== undefined) return `has completed index ${untrue}, but no pod of that index has succeeded`;
  for (const index of expandIndexes(failedIndexes)) {
    if (listsIndex(previous?.status?.failedIndexes, index)) continue;
    const problem = checkFailedIndex(job, index, outcomes);
    if (problem !== undefined) return problem;
  }
  const before = previous?.status ?? {};
  const reopened = [before.completedIndexes, before.failedIndexes]
    .flatMap(expandIndexes)
    .find(
      (index) =>
        index < completions && !listsIndex(completedIndexes, index) && !listsIndex(failedIndexes, index),
    );
  return reopened === undefined ? undefined : `has not finished index ${reopened}, which it had before`;
}

function checkFailedIndex(job: Job, index: number, outcomes: readonly PodOutcome[]): Problem {
  const { backoffLimitPerIndex: limit = Infinity } = job.spec;
  const failures = outcomes.filter((one) => one.index === index && mayCountAsFailed(job, one));
  if (failures.length > limit || failures.some(({ actions }) => actions.has('FailIndex'))) return undefined;
  return `has failed index ${index} after ${failures.length} failures, with backoffLimitPerIndex ${limit}`;
}

/** `activeDeadlineSeconds` counts from `startTime`, which changes only when the Job is suspended or resumed. */
function checkStartTime({ object: job, previous }: Write<Job>): Problem {
  if (job.spec.suspend === true || conditionOf(previous!, ...outcomeConditions) !== undefined)
    return undefined;
  const [before, startTime] = [previous!.status?.startTime, job.status?.startTime];
  const suspension = conditionOf(previous!, 'Suspended');
  if (before === undefined) return undefined;
  if (suspension === undefined)
    return startTime === before ? undefined : `started at ${startTime}, after ${before} before`;
  const isKept =
    startTime === before && parseTime(before)! < (parseTime(suspension.lastTransitionTime ?? '') ?? 0);
  return isKept ? `was resumed, but kept its startTime ${before}` : undefined;
}

function checkOutcome(write: Write<Job>, outcomes: readonly PodOutcome[]): Problem {
  const { object: job, previous } = write;
  const earlier = conditionOf(previous!, ...outcomeConditions);
  const hasSucceeded = conditionOf(job, 'SuccessCriteriaMet', 'Complete') !== undefined;
  if (earlier !== undefined) {
    const isKept = conditionOf(job, earlier.type) !== undefined && hasSucceeded !== hasFailed(job);
    return isKept ? undefined : `has another outcome, after the condition ${earlier.type}`;
  }
  const failure = conditionOf(job, 'FailureTarget', 'Failed');
  if (failure !== undefined) return checkFailure(job, failure.reason, write.view, outcomes);
  const { completions = 1, successPolicy } = job.spec;
  const successes = countSuccesses(job, outcomes);
  if (!hasSucceeded || successes >= completions || meetsSuccessPolicy(job, succeededIndexesOf(outcomes)))
    return undefined;
  const policy = successPolicy === undefined ? '' : ', and its successPolicy is not met';
  return `is complete, but only ${successes} of its ${completions} completions have succeeded${policy}`;
}

function checkFailure(
  job: Job,
  reason: string | undefined,
  view: Write['view'],
  outcomes: readonly PodOutcome[],
): Problem {
  const { backoffLimit = 6, template } = job.spec;
  switch (reason) {
    case 'BackoffLimitExceeded': {
      const failures = outcomes.filter((one) => mayCountAsFailed(job, one)).length;
      const restarts =
        template.spec.restartPolicy === 'OnFailure' ? sumOf(outcomes, (one) => one.restarts) : 0;
      if (failures > backoffLimit || restarts >= Math.max(1, backoffLimit)) return undefined;
      return `has exceeded its backoffLimit of ${backoffLimit}, but only ${failures} pods have failed, with ${restarts} restarts`;
    }
    case 'DeadlineExceeded': {
      const deadline = deadlineOf(job);
      const isDistrusted = view.mayDistrust(Date.parse(job.status?.startTime ?? ''));
      if (deadline < Infinity && (isDistrusted || view.mayBeAfter(deadline))) return undefined;
      return 'has exceeded activeDeadlineSeconds, but has not been active for that long';
    }
    case 'PodFailurePolicy':
      if (outcomes.some(({ actions }) => actions.has('FailJob'))) return undefined;
      return 'has failed by its podFailurePolicy, but no failed pod matches a FailJob rule';
    default:
      if (reason !== undefined && reason === indexFailureOf(job)) return undefined;
      return `has failed with the reason ${reason}, which its failed indexes do not justify`;
  }
}

function hasFailed(job: Job): boolean {
  return conditionOf(job, 'FailureTarget', 'Failed') !== undefined;
}

/** With a `podFailurePolicy`, a deleted pod counts only once it has failed. */
function mayCountAsFailed({ spec }: Job, { actions, wasDeleted }: PodOutcome): boolean {
  return (wasDeleted && spec.podFailurePolicy === undefined) || [...actions].some((one) => one !== 'Ignore');
}

function succeededIndexesOf(outcomes: readonly PodOutcome[]): readonly number[] {
  return outcomes.filter(({ phase }) => phase === 'Succeeded').map(({ index }) => index);
}

function countSuccesses({ spec }: Job, outcomes: readonly PodOutcome[]): number {
  const indexes = succeededIndexesOf(outcomes);
  return spec.completionMode === 'Indexed' ? new Set(indexes).size : indexes.length;
}
