import type { JobInfo, Pass, Timeline } from '../queue-policy.ts';
import { oneOf } from './parameters.ts';

/**
 * Parses the parameter `events`. Many published simulators handle the events of one instant one at a time:
 * first each submission, then each end. A job therefore still holds its resources for the submissions of the
 * instant at which it ends. Returns undefined for `together`, the default.
 */
export function serialEventsOf(events: string): SerialEvents | undefined {
  return oneOf('events', events, ['together', 'serial']) === 'serial' ? new SerialEvents() : undefined;
}

/** Orders the ends of one instant as those simulators do, which is the order of the jobs' starts. */
export class SerialEvents {
  readonly #starts = new Map<JobInfo, number>();
  #count = 0;

  started(job: JobInfo): void {
    this.#starts.set(job, this.#count++);
  }

  /** Returns the jobs of `pass.ended` that were running, in the order of their starts. Call it once per pass. */
  takeEnds({ ended }: Pass): readonly JobInfo[] {
    const ends = ended
      .filter((job) => job.startMillis !== undefined)
      .toSorted((a, b) => (this.#starts.get(a) ?? -1) - (this.#starts.get(b) ?? -1));
    for (const job of ended) this.#starts.delete(job);
    return ends;
  }
}

/** Reserves the resources of ended jobs until their expected ends. The caller releases each when it handles it. */
export function holdUntilHandled(
  timeline: Timeline,
  ends: readonly JobInfo[],
  nowMillis: number,
  endOf: (job: JobInfo) => number,
): void {
  for (const job of ends)
    if (endOf(job) > nowMillis) timeline.reserve(job, endOf(job) - nowMillis, nowMillis);
}
