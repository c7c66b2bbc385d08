import { isPodActive, isPodTerminal } from '../../api/pods/state.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Job } from '../../api/types/batch.ts';
import { failuresUpTo, hasFailed, matchFailurePolicy } from './job-failures.ts';
import { indexesIn, indexOf } from './job-indexes.ts';

/** Computes a Job's progress from the counts in its status and its current pods. */

/** Prevents a pod from being deleted before it has been counted. */
export const trackingFinalizer = 'batch.kubernetes.io/job-tracking';

export function isTracked({ metadata }: Pod): boolean {
  return metadata.finalizers?.includes(trackingFinalizer) === true;
}

/**
 * The pods with one outcome: the number permanently counted, and the uids of those that still have the
 * finalizer.
 */
export interface Tally {
  readonly counted: number;
  readonly waiting: readonly string[];
}

export function totalOf({ counted, waiting }: Tally): number {
  return counted + waiting.length;
}

export interface Progress {
  readonly active: readonly Pod[];
  /** Succeeded and failed pods that are still tracked. */
  readonly good: readonly Pod[];
  readonly bad: readonly Pod[];
  readonly successes: Tally;
  readonly failures: Tally;
  readonly completedIndexes: ReadonlySet<number>;
  readonly failedIndexes: ReadonlySet<number>;
}

/** Returns the Job's progress. With `hasJobFailed`, every pod that has not succeeded counts as failed. */
export function progressOf(job: Job, pods: readonly Pod[], isLost = false): Progress {
  const { spec, status = {} } = job;
  const { succeeded: recordedSucceeded = [], failed: recordedFailed = [] } =
    status.uncountedTerminatedPods ?? {};
  const tracked = pods.filter(isTracked);
  // A terminating pod that was recorded as failed stays failed, even if it then succeeds.
  const hasSucceeded = (pod: Pod): boolean =>
    pod.status?.phase === 'Succeeded' && !recordedFailed.includes(pod.metadata.uid);
  const good = tracked.filter(hasSucceeded);
  const bad = tracked.filter(
    (pod) => !hasSucceeded(pod) && (isLost || isPodTerminal(pod) || hasFailed(job, pod)),
  );
  const isIndexed = spec.completionMode === 'Indexed';
  // `completions` can be reduced while the Job runs.
  const indexes = (text: string | undefined, more: readonly Pod[]): readonly number[] =>
    isIndexed
      ? [...indexesIn(text), ...more.map(indexOf)].filter(
          (index) => index >= 0 && index < (spec.completions ?? 0),
        )
      : [];
  const completedIndexes = new Set(indexes(status.completedIndexes, good));
  const givenUp = indexes(
    status.failedIndexes,
    bad.filter((pod) => endsItsIndex(job, pod)),
  );
  const counting = bad.filter((pod) => matchFailurePolicy(job, pod).action !== 'Ignore');
  return {
    active: pods.filter(isPodActive),
    good,
    bad,
    // In an Indexed Job, the completed indexes already record the successes.
    successes: isIndexed
      ? { counted: completedIndexes.size, waiting: [] }
      : tally(status.succeeded ?? 0, recordedSucceeded, good, tracked),
    failures: tally(status.failed ?? 0, recordedFailed, counting, tracked),
    completedIndexes,
    failedIndexes: new Set(givenUp.filter((index) => !completedIndexes.has(index))),
  };
}

function endsItsIndex(job: Job, pod: Pod): boolean {
  const { backoffLimitPerIndex: limit } = job.spec;
  if (limit === undefined || !hasFailed(job, pod)) return false;
  return matchFailurePolicy(job, pod).action === 'FailIndex' || failuresUpTo(job, pod).counted > limit;
}

/**
 * Counts finished pods in three steps: record the uid, remove the finalizer, then increment the counter. No
 * pod is missed or counted twice, wherever the controller is interrupted.
 */
function tally(
  counted: number,
  known: readonly string[],
  now: readonly Pod[],
  tracked: readonly Pod[],
): Tally {
  const uids = new Set(tracked.map(({ metadata }) => metadata.uid));
  const waiting = known.filter((uid) => uids.has(uid));
  const more = now.map(({ metadata }) => metadata.uid).filter((uid) => !known.includes(uid));
  return { counted: counted + known.length - waiting.length, waiting: [...waiting, ...more] };
}
