import type { JobInfo } from '../../queue-policy.ts';
import type { BackfillRound } from '../easy.ts';
import { fitsIn } from '../sizes.ts';
import type { Accounting } from './accounting.ts';
import { prioritySpan } from './priority.ts';

/** The SchedulerParameters that decide which jobs get reservations, with Slurm's units and defaults. */
export const backfillParameters = {
  bf_max_job_test: 500,
  // Here, 0 stands for bf_max_job_test.
  bf_node_space_size: 0,
  bf_window: 1440,
  bf_max_job_user: 0,
  bf_max_job_part: 0,
  bf_max_job_user_part: 0,
  bf_max_job_assoc: 0,
  bf_job_part_count_reserve: 0,
  bf_min_age_reserve: 0,
  bf_min_prio_reserve: 0,
};

/** A parameter, and the user or partition to which it applies. */
type Counter = readonly [limit: keyof typeof backfillParameters, subject: string];

/**
 * Plans the queue from scratch in order of priority, as Slurm's `sched/backfill` does. A job that starts counts
 * towards no limit, because Slurm's next cycle would no longer see it.
 */
export function backfillAsSlurm(
  { pass, timeline, queue, millisOf, gate }: BackfillRound,
  limits: typeof backfillParameters,
  accounting: Accounting,
): void {
  const counts = new Map<string, number>();
  const countOf = (counter: Counter): number => counts.get(counter.join()) ?? 0;
  const isFull = (counter: Counter): boolean =>
    limits[counter[0]] > 0 && countOf(counter) >= limits[counter[0]];
  const count = (counter: Counter): unknown =>
    limits[counter[0]] > 0 && counts.set(counter.join(), countOf(counter) + 1);
  const partitionOf = (job: JobInfo): string =>
    accounting.recordOf(job, pass).partition?.name ?? job.labels['partition'] ?? '';

  const windowEndMillis = pass.nowMillis + (limits.bf_window || Infinity) * 60_000;
  // Slurm's plan is a table with a row for each minute in which a reservation starts or ends.
  const rows = new Set([0]);
  const rowsMax = limits.bf_node_space_size || limits.bf_max_job_test || Infinity;
  let hasOverflowed = false;
  const reserve = (job: JobInfo): void => {
    const counter: Counter = ['bf_job_part_count_reserve', partitionOf(job)];
    if (isFull(counter)) return;
    const startMillis = timeline.earliestStart(job, millisOf(job));
    if (startMillis > windowEndMillis) return;
    hasOverflowed = rows.size >= rowsMax;
    if (hasOverflowed || !timeline.reserve(job, millisOf(job), startMillis)) return;
    count(counter);
    for (const millis of [startMillis, startMillis + millisOf(job)])
      if (millis < windowEndMillis) rows.add(Math.floor((millis - pass.nowMillis) / 60_000));
  };
  const blocked = new Set<string>();
  const waiting: JobInfo[] = [];
  let planned = 0;
  // Planning is slow, so it goes only as far as is needed to show that a job cannot start.
  const start = (job: JobInfo): boolean => {
    while (fitsIn(job.size, pass.free) && timeline.fits(job, millisOf(job))) {
      if (hasOverflowed && blocked.has(partitionOf(job))) return false;
      if (hasOverflowed || planned === waiting.length) return timeline.start(job, millisOf(job));
      reserve(waiting[planned++]!);
    }
    return false;
  };

  let testsLeft = limits.bf_max_job_test || Infinity;
  queue.scan(({ job, key }) => {
    const partition = partitionOf(job);
    const counters: Counter[] = [
      ['bf_max_job_user', job.tenant],
      ['bf_max_job_part', partition],
      ['bf_max_job_user_part', `${job.tenant} ${partition}`],
      ['bf_max_job_assoc', `${accounting.recordOf(job, pass).member.id}`],
    ];
    const isTested = testsLeft > 0 && !hasOverflowed && !counters.some(isFull);
    // Slurm's main scheduler starts the first jobs of each partition, whatever these limits are.
    if ((!isTested && blocked.has(partition)) || !gate.allows(job)) return true;
    if (start(job)) {
      gate.started(job);
      return true;
    }
    blocked.add(partition);
    if (!isTested) return true;
    testsLeft--;
    counters.forEach(count);
    const isOldEnough = pass.nowMillis - job.submitMillis >= 1000 * limits.bf_min_age_reserve;
    if (isOldEnough && Math.max(0, -key % prioritySpan) >= limits.bf_min_prio_reserve) waiting.push(job);
    return true;
  });
  for (const job of waiting.slice(0, planned)) timeline.release(job);
}
