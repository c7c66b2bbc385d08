import { formatTime } from '../../api/formats/time.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Job } from '../../api/types/batch.ts';
import { containerStatusesOf, matchFailurePolicy } from './job-failures.ts';
import { parseIndexRanges } from './job-indexes.ts';
import { totalOf, type Progress } from './job-progress.ts';

/** Decides a Job's outcome and its terminal conditions. */

export function isJobFinished({ status }: Job): boolean {
  return (status?.conditions ?? []).some(
    ({ type, status: is }) => (type === 'Complete' || type === 'Failed') && is === 'True',
  );
}

export interface JobOutcome {
  readonly type: 'Complete' | 'Failed';
  readonly reason: string;
  readonly message: string;
}

const interimConditions = { Complete: 'SuccessCriteriaMet', Failed: 'FailureTarget' } as const;

/** Returns the outcome that the conditions already record. It is final. */
function recordedOutcome(conditions: readonly Condition[]): JobOutcome | undefined {
  for (const type of ['Complete', 'Failed'] as const) {
    const recorded = conditions.find(
      (condition) => condition.type === interimConditions[type] && condition.status === 'True',
    );
    if (recorded !== undefined)
      return { type, reason: recorded.reason ?? '', message: recorded.message ?? '' };
  }
  return undefined;
}

/**
 * Returns the Job's outcome, or undefined if it continues. Failure takes precedence over success.
 * `isPastDeadline` means that `activeDeadlineSeconds` has elapsed.
 */
export function evaluateOutcome(
  job: Job,
  progress: Progress,
  isPastDeadline: boolean,
): JobOutcome | undefined {
  return (
    recordedOutcome(job.status?.conditions ?? []) ??
    failureOf(job, progress, isPastDeadline) ??
    successOf(job, progress)
  );
}

function failureOf(job: Job, progress: Progress, isPastDeadline: boolean): JobOutcome | undefined {
  const { backoffLimit = 6, maxFailedIndexes = Infinity, completions = 0, template } = job.spec;
  const { active, failedPods, failures, failedIndexes, completedIndexes } = progress;
  const failed = (reason: string, message: string): JobOutcome => ({ type: 'Failed', reason, message });
  const fatal = failedPods
    .map((pod) => matchFailurePolicy(job, pod))
    .find(({ action }) => action === 'FailJob');
  if (fatal !== undefined) return failed('PodFailurePolicy', fatal.message);
  // With restartPolicy OnFailure, the pod never fails, so count its container restarts.
  const restarted = template.spec.restartPolicy === 'OnFailure' ? active.flatMap(containerStatusesOf) : [];
  const restarts = restarted.reduce((sum, { restartCount }) => sum + restartCount, 0);
  if (totalOf(failures) > backoffLimit || restarts >= Math.max(1, backoffLimit))
    return failed('BackoffLimitExceeded', 'Job has reached the specified backoff limit');
  if (isPastDeadline) return failed('DeadlineExceeded', 'Job was active longer than specified deadline');
  if (failedIndexes.size > maxFailedIndexes)
    return failed(
      'MaxFailedIndexesExceeded',
      'Job has exceeded the specified maximal number of failed indexes',
    );
  if (failedIndexes.size > 0 && failedIndexes.size + completedIndexes.size >= completions)
    return failed('FailedIndexes', 'Job has failed indexes');
  return undefined;
}

function successOf({ spec }: Job, { active, successes, completedIndexes }: Progress): JobOutcome | undefined {
  const rule = (spec.successPolicy?.rules ?? []).findIndex(({ succeededIndexes, succeededCount }) => {
    // Work with ranges, because a rule may cover two billion indexes.
    const ranges = parseIndexRanges(succeededIndexes ?? `0-${(spec.completions ?? 1) - 1}`);
    const indexCount = ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0);
    const count = [...completedIndexes].filter((index) =>
      ranges.some(({ first, last }) => first <= index && index <= last),
    ).length;
    return count > 0 && count >= (succeededCount ?? indexCount);
  });
  if (rule >= 0)
    return { type: 'Complete', reason: 'SuccessPolicy', message: `Matched rules at index ${rule}` };
  const succeeded = totalOf(successes);
  // Without `completions`, the Job is complete once one pod has succeeded and the others have finished.
  const isDone =
    spec.completions === undefined ? succeeded > 0 && active.length === 0 : succeeded >= spec.completions;
  return isDone
    ? { type: 'Complete', reason: 'CompletionsReached', message: 'Reached expected number of succeeded pods' }
    : undefined;
}

/** Returns the Job's updated conditions. `isFinal` means that no pod is running or uncounted. */
export function nextConditions(
  before: readonly Condition[],
  isSuspended: boolean,
  outcome: JobOutcome | undefined,
  isFinal: boolean,
  nowMillis: number,
): readonly Condition[] {
  const time = formatTime(nowMillis);
  const conditions = [...before];
  const existing = before.find(({ type }) => type === 'Suspended');
  if (isSuspended !== (existing?.status === 'True')) {
    const update = isSuspended
      ? { status: 'True' as const, reason: 'JobSuspended', message: 'Job suspended' }
      : { status: 'False' as const, reason: 'JobResumed', message: 'Job resumed' };
    const others = conditions.filter(({ type }) => type !== 'Suspended');
    conditions.splice(0, conditions.length, ...others, {
      type: 'Suspended',
      ...update,
      lastProbeTime: time,
      lastTransitionTime: time,
    });
  }
  if (outcome === undefined) return conditions;
  // The outcome is recorded twice: when it is decided, and when all pods have finished.
  for (const type of [interimConditions[outcome.type], ...(isFinal ? [outcome.type] : [])]) {
    const { reason, message } = outcome;
    if (conditions.some((condition) => condition.type === type)) continue;
    conditions.push({ type, status: 'True', reason, message, lastProbeTime: time, lastTransitionTime: time });
  }
  return conditions;
}
