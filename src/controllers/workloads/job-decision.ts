import { defineLimit } from '../../base/limits.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import { formatTime, parseTime } from '../../api/formats/time.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Job, JobStatus } from '../../api/types/batch.ts';
import { byDeletionOrder } from './deletion-order.ts';
import { finishTimeOf, failuresUpTo, retryAtMillis, type IndexFailures } from './job-failures.ts';
import { indexOf, formatIndexes } from './job-indexes.ts';
import { isTracked, progressOf, totalOf, type Progress } from './job-progress.ts';
import { nextConditions, evaluateOutcome } from './job-outcome.ts';
import type { PastTimes } from './past-times.ts';

/** Decides a Job's next steps as a pure function of the Job and its pods (job_controller.go). */

const creationsAtOnceMax = defineLimit('controllers.job-burst-pods', 500, [1, 3]);

/** The steps of one reconcile, to be applied in field order. */
export interface JobPlan {
  readonly status: JobStatus;
  /**
   * Pods whose tracking finalizer can be removed, because the status records them or they must not be
   * counted.
   */
  readonly release: readonly Pod[];
  /**
   * Pods that keep running but lack the finalizer, without which their results would not be counted. They were
   * adopted, or released for a deletion that failed and is no longer needed.
   */
  readonly track: readonly Pod[];
  readonly remove: readonly Pod[];
  readonly create: readonly PodToCreate[];
  /** Delay after which to reconcile again, even without an event. */
  readonly afterMillis: number | undefined;
}

/** A pod to create. Both fields are meaningful only for an Indexed Job. */
export interface PodToCreate {
  readonly index: number;
  readonly failures: IndexFailures;
}

/** Returns the steps to take now. `nowMillis` is wall time. */
export function planJob(job: Job, pods: readonly Pod[], nowMillis: number, times: PastTimes): JobPlan {
  const { spec, status: before = {} } = job;
  const isSuspended = spec.suspend === true;
  const startTime = before.startTime ?? formatTime(nowMillis);
  const startMillis = parseTime(startTime) ?? 0;
  const deadline = times.correct(startMillis) + (spec.activeDeadlineSeconds ?? Infinity) * 1000;
  const currentProgress = progressOf(job, pods);
  const outcome = evaluateOutcome(job, currentProgress, !isSuspended && nowMillis >= deadline);
  const progress = outcome?.type === 'Failed' ? progressOf(job, pods, true) : currentProgress;
  const { active, succeededPods, failedPods, successes, failures } = progress;
  const isStopping = outcome !== undefined || isSuspended;
  const remove = isStopping ? active : excessPods(job, progress, nowMillis);
  const remaining = active.filter((pod) => !remove.includes(pod));
  const terminatingPods = pods.filter((pod) => isPodTerminating(pod) && !isPodTerminal(pod));
  const lastFailed = lastFailedByIndex(job, progress);
  const present = [...active, ...(spec.podReplacementPolicy === 'Failed' ? terminatingPods : [])];
  const { create, dueMillis } = isStopping
    ? { create: [], dueMillis: Infinity }
    : podsToCreate(job, { pods, present, progress, lastFailed, times }, nowMillis);
  const nextMillis = isStopping ? Infinity : Math.min(dueMillis, deadline);
  const terminating = terminatingPods.length + remove.length;
  const isFinal =
    outcome !== undefined && terminating + successes.uncounted.length + failures.uncounted.length === 0;
  const conditions = nextConditions(before.conditions ?? [], isSuspended, outcome, isFinal, nowMillis);
  const finished =
    outcome === undefined
      ? [...succeededPods, ...failedPods.filter((pod) => lastFailed.get(indexOf(pod)) !== pod), ...remove]
      : pods;
  // The API rejects a completion before the start, which a wrong clock may have set.
  const completionTime = formatTime(Math.max(nowMillis, startMillis));
  return {
    status: {
      ...(conditions.length > 0 && { conditions }),
      ...((!isSuspended || outcome !== undefined) && { startTime }),
      ...(isFinal && outcome.type === 'Complete' && { completionTime }),
      active: remaining.length,
      ready: remaining.filter(isPodReady).length,
      terminating,
      ...countsOf(job, progress),
    },
    release: finished.filter(isTracked),
    track: remaining.filter((pod) => !isTracked(pod)),
    remove,
    create,
    afterMillis: nextMillis === Infinity ? undefined : nextMillis - nowMillis,
  };
}

function countsOf(
  { spec }: Job,
  { successes, failures, completedIndexes, failedIndexes }: Progress,
): JobStatus {
  return {
    succeeded: successes.counted,
    failed: failures.counted,
    ...(spec.completionMode === 'Indexed' && { completedIndexes: formatIndexes(completedIndexes) }),
    ...(spec.backoffLimitPerIndex !== undefined && { failedIndexes: formatIndexes(failedIndexes) }),
    uncountedTerminatedPods: {
      ...(successes.uncounted.length > 0 && { succeeded: successes.uncounted }),
      ...(failures.uncounted.length > 0 && { failed: failures.uncounted }),
    },
  };
}

function isIndexPending(
  { spec }: Job,
  { completedIndexes, failedIndexes }: Progress,
  index: number,
): boolean {
  return (
    index >= 0 && index < (spec.completions ?? 0) && !completedIndexes.has(index) && !failedIndexes.has(index)
  );
}

/**
 * Returns the excess pods: those whose index is finished or duplicated, and those beyond `parallelism` or the
 * remaining completions. The pods that have come furthest are kept.
 */
function excessPods(job: Job, progress: Progress, nowMillis: number): readonly Pod[] {
  const { completionMode, parallelism = 1, completions = Infinity } = job.spec;
  // Without `completions`, the first success means that the work is running out, so the other pods may finish theirs.
  if (completions === Infinity && totalOf(progress.successes) > 0) return [];
  const seen = new Set<number>();
  const isNeeded = (index: number): boolean =>
    isIndexPending(job, progress, index) && seen.size < seen.add(index).size;
  const useful = progress.active
    .toSorted(byDeletionOrder(nowMillis))
    .toReversed()
    .filter((pod) => completionMode !== 'Indexed' || isNeeded(indexOf(pod)));
  const kept = new Set(useful.slice(0, Math.min(parallelism, completions - totalOf(progress.successes))));
  return progress.active.filter((pod) => !kept.has(pod));
}

/**
 * With `backoffLimitPerIndex`, returns the last failed pod of each index that awaits a retry. That pod holds
 * the failure count, so it is retained until it is replaced.
 */
function lastFailedByIndex(job: Job, progress: Progress): ReadonlyMap<number, Pod> {
  if (job.spec.backoffLimitPerIndex === undefined) return new Map();
  const running = new Set(progress.active.map(indexOf));
  const waiting = progress.failedPods.filter(
    (pod) => isIndexPending(job, progress, indexOf(pod)) && !running.has(indexOf(pod)),
  );
  return new Map(
    waiting.toSorted((a, b) => attemptCount(job, a) - attemptCount(job, b)).map((pod) => [indexOf(pod), pod]),
  );
}

function attemptCount(job: Job, failed: Pod): number {
  const { counted, ignored } = failuresUpTo(job, failed);
  return counted + ignored;
}

interface CreationState {
  readonly pods: readonly Pod[];
  /** Pods that cannot be replaced yet. */
  readonly present: readonly Pod[];
  readonly progress: Progress;
  readonly lastFailed: ReadonlyMap<number, Pod>;
  readonly times: PastTimes;
}

/** Returns the pods to create now, and the time at which the first delayed one is due. */
function podsToCreate(
  job: Job,
  { pods, present, progress, lastFailed, times }: CreationState,
  nowMillis: number,
): { readonly create: readonly PodToCreate[]; readonly dueMillis: number } {
  const { parallelism = 1, completions, completionMode, backoffLimitPerIndex } = job.spec;
  const pausedUntil = backoffLimitPerIndex === undefined ? backoffEndMillis(pods, progress, times) : 0;
  if (pausedUntil > nowMillis) return { create: [], dueMillis: pausedUntil };
  const succeeded = totalOf(progress.successes);
  // Without `completions`, no more pods start once one has succeeded.
  const open = completions === undefined ? (succeeded > 0 ? 0 : parallelism) : completions - succeeded;
  const count = Math.min(creationsAtOnceMax.value, Math.min(parallelism, open) - present.length);
  const runningIndexes = new Set(present.map(indexOf));
  const create: PodToCreate[] = [];
  let dueMillis = Infinity;
  for (let index = 0; create.length < count && index < (completions ?? count); index++) {
    if (completionMode === 'Indexed' && (runningIndexes.has(index) || !isIndexPending(job, progress, index)))
      continue;
    const last = lastFailed.get(index);
    const atMillis =
      last === undefined ? 0 : retryAtMillis(times.correct(finishTimeOf(last)), attemptCount(job, last));
    if (atMillis > nowMillis) dueMillis = Math.min(dueMillis, atMillis);
    else
      create.push({
        index,
        failures: last === undefined ? { counted: 0, ignored: 0 } : failuresUpTo(job, last),
      });
  }
  return { create, dueMillis };
}

/** Returns the end of the exponential backoff after consecutive failures. A success resets it. */
function backoffEndMillis(pods: readonly Pod[], { successes, failures }: Progress, times: PastTimes): number {
  const finishedPods = pods
    .filter(isPodTerminal)
    .map((pod) => ({ pod, end: times.correct(finishTimeOf(pod)) }))
    .toSorted((a, b) => a.end - b.end);
  const consecutiveFailures = finishedPods.slice(
    finishedPods.findLastIndex(({ pod }) => pod.status?.phase === 'Succeeded') + 1,
  );
  const last = consecutiveFailures.at(-1);
  // The status also counts failed pods that have since been deleted.
  const count = Math.max(consecutiveFailures.length, totalOf(successes) === 0 ? totalOf(failures) : 0);
  return last === undefined ? 0 : retryAtMillis(last.end, count);
}
