/** Decides when a server saves its scheduled snapshots, and when it retries a failure. */

import { nextRun } from '../../api/jobs/next-run.ts';
import { parseSchedule } from '../../api/jobs/schedule.ts';
import { assert } from '../../base/assert.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import type { Clock } from '../../platform/clock.ts';

/** The wall clock may be set at any time, so it is read at least this often. */
const sleepMillisMax = 60_000;
/** A snapshot that was missed while the server was stopped waits this long, for the other servers to start. */
const catchUpDelayMillis = 60_000;
const retryMillisFirst = 30_000;
const retryMillisMax = 15 * 60_000;

/** Returns the delay after a number of consecutive failures. Without any, no retry is due. */
export function retryMillisAfter(failures: number): number {
  return failures === 0 ? Infinity : exponentialDelayMillis(retryMillisFirst, retryMillisMax, failures - 1);
}

/** Returns the first time of `schedule` after `afterMillis`, in this host's time zone unless it names one. */
export function nextSnapshotMillis(schedule: string, afterMillis: number): number | undefined {
  // Avoid Intl on a host in UTC, because its data takes several megabytes.
  const isUtc = [0, 6].every((month) => new Date(new Date().getFullYear(), month).getTimezoneOffset() === 0);
  const parsed = parseSchedule(schedule);
  assert(parsed.ok, 'the schedule is validated with the settings');
  return nextRun(
    parsed.value,
    isUtc ? 'UTC' : new Intl.DateTimeFormat().resolvedOptions().timeZone,
    afterMillis,
  );
}

/**
 * Calls `save` on `schedule` until `signal` aborts, and retries it while it resolves with false. `lastMillis` is the
 * time of the newest existing snapshot.
 */
export async function runSchedule(
  clock: Clock,
  schedule: string,
  lastMillis: number | undefined,
  save: () => Promise<boolean>,
  signal: AbortSignal,
): Promise<void> {
  const after = (millis: number): number => nextSnapshotMillis(schedule, millis) ?? Infinity;
  const startMillis = clock.wallMillis();
  let dueMillis = after(lastMillis ?? startMillis);
  if (dueMillis <= startMillis) dueMillis = startMillis + catchUpDelayMillis;
  let retryAtMillis = Infinity;
  let failures = 0;
  while (!signal.aborted) {
    const now = clock.wallMillis();
    if (now >= dueMillis || clock.monotonicMillis() >= retryAtMillis) {
      const isDue = now >= dueMillis;
      failures = (await save()) ? 0 : failures + 1;
      retryAtMillis = clock.monotonicMillis() + retryMillisAfter(failures);
      if (isDue) dueMillis = after(clock.wallMillis());
      continue;
    }
    // If the clock was set back, an earlier time of the schedule comes first.
    dueMillis = Math.min(dueMillis, after(now));
    await clock.sleep(
      Math.min(dueMillis - now, retryAtMillis - clock.monotonicMillis(), sleepMillisMax),
      signal,
    );
  }
}
