import { isPodActive, isPodTerminal } from '../../api/pods/state.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Job } from '../../api/types/batch.ts';
import { failuresUpTo, hasFailed, rulingOn } from './job-failures.ts';
import { indexesIn, indexOf } from './job-indexes.ts';

/** How far a Job is: what its status has counted, and what its pods add to that. */

/** A pod with it is not gone before it is counted. */
export const trackingFinalizer = 'batch.kubernetes.io/job-tracking';

export function isTracked({ metadata }: Pod): boolean {
  return metadata.finalizers?.includes(trackingFinalizer) === true;
}

/** How many pods ended in one way: those that are counted for good, and the uids of those that still have their finalizer. */
export interface Tally {
  readonly counted: number;
  readonly waiting: readonly string[];
}

export function totalOf({ counted, waiting }: Tally): number {
  return counted + waiting.length;
}

export interface Progress {
  readonly active: readonly Pod[];
  /** Pods that have ended so, and are still tracked. */
  readonly good: readonly Pod[];
  readonly bad: readonly Pod[];
  readonly successes: Tally;
  readonly failures: Tally;
  readonly completedIndexes: ReadonlySet<number>;
  readonly failedIndexes: ReadonlySet<number>;
}

/** `isLost`: the Job has failed, and with it every pod that has not succeeded. */
export function progressOf(job: Job, pods: readonly Pod[], isLost = false): Progress {
  const { spec, status = {} } = job;
  const { succeeded: knownGood = [], failed: knownBad = [] } = status.uncountedTerminatedPods ?? {};
  const tracked = pods.filter(isTracked);
  // A deleted pod that was written down as failed may still end well.
  const hasSucceeded = (pod: Pod): boolean =>
    pod.status?.phase === 'Succeeded' && !knownBad.includes(pod.metadata.uid);
  const good = tracked.filter(hasSucceeded);
  const bad = tracked.filter(
    (pod) => !hasSucceeded(pod) && (isLost || isPodTerminal(pod) || hasFailed(job, pod)),
  );
  const isIndexed = spec.completionMode === 'Indexed';
  // A Job can be made smaller while it runs.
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
  const counting = bad.filter((pod) => rulingOn(job, pod).action !== 'Ignore');
  return {
    active: pods.filter(isPodActive),
    good,
    bad,
    // Indexes say themselves who succeeded.
    successes: isIndexed
      ? { counted: completedIndexes.size, waiting: [] }
      : tally(status.succeeded ?? 0, knownGood, good, tracked),
    failures: tally(status.failed ?? 0, knownBad, counting, tracked),
    completedIndexes,
    failedIndexes: new Set(givenUp.filter((index) => !completedIndexes.has(index))),
  };
}

function endsItsIndex(job: Job, pod: Pod): boolean {
  const { backoffLimitPerIndex: limit } = job.spec;
  if (limit === undefined || !hasFailed(job, pod)) return false;
  return rulingOn(job, pod).action === 'FailIndex' || failuresUpTo(job, pod).counted > limit;
}

/**
 * Who has ended is written down by uid first; then his finalizer goes, and then he is a number. So nobody is missed or counted twice,
 * wherever the controller stops.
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
