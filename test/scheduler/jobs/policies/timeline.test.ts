import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import type { JobInfo, Pass, Timeline } from '../../../../src/scheduler/jobs/queue-policy.ts';
import { propertyRuns } from '../../../thorough.ts';
import { fitsBeside } from './reference.ts';
import { anyGpuSize, anyJobs, gpuCluster, runJobs, type TestJob } from './run-jobs.ts';

/** Calls `use` in the first pass on four cores, after it has started a job that takes three of them for 10 s. */
async function inFirstPass(
  use: (timeline: Timeline, jobs: readonly JobInfo[], pass: Pass) => void,
): Promise<void> {
  const jobs: TestJob[] = [{ pods: 3, run: 10 }, { pods: 4, run: 5 }, { run: 20 }, { cpus: 2, run: 5 }];
  let calls = 0;
  const schedule = (pass: Pass): void => {
    if (calls++ > 0) return;
    const timeline = pass.timeline();
    pass.start(pass.pending[0]!);
    use(timeline, pass.pending, pass);
  };
  await runJobs({ schedule }, '2x2c4g', jobs);
  expect(calls).toBeGreaterThan(0);
}

it('finds the gaps between running jobs and reservations', () =>
  inFirstPass((timeline, [, wide, narrow]) => {
    expect(timeline.reserve(wide!, 5000, 9999)).toBe(false);
    expect(timeline.reserve(wide!, 5000)).toBe(true);
    expect(timeline.reservedStart(wide!)).toBe(10_000);
    expect([10_000, 10_001, Infinity].map((millis) => timeline.earliestStart(narrow!, millis))).toEqual([
      0, 15_000, 15_000,
    ]);
    expect([timeline.fits(narrow!, 1, 12_000), timeline.start(narrow!, 20_000)]).toEqual([false, false]);
    timeline.release(wide!);
    expect([timeline.reservedStart(wide!), timeline.start(narrow!, 20_000)]).toEqual([Infinity, true]);
    expect(timeline.earliestStart(wide!, 5000)).toBe(20_000);
  }));

it('keeps its reservations when a job with pods of another size appears', () =>
  inFirstPass((timeline, [, wide, , large]) => {
    timeline.reserve(wide!, 5000);
    expect(timeline.earliestStart(large!, 5000)).toBe(15_000);
    expect(timeline.reservedStart(wide!)).toBe(10_000);
  }));

it('moves a reservation back for a direct start, and forward only in compress', () =>
  inFirstPass((timeline, [, wide, narrow], pass) => {
    timeline.reserve(wide!, 5000);
    pass.start(narrow!);
    expect(timeline.reservedStart(wide!)).toBe(20_000);
    pass.preempt(narrow!);
    expect(timeline.reservedStart(wide!)).toBe(20_000);
    timeline.compress();
    expect(timeline.reservedStart(wide!)).toBe(10_000);
  }));

it('gives the earliest start on fragmented nodes', () =>
  fc.assert(
    fc.property(anyJobs(anyGpuSize), async (jobs) => {
      const schedule = (pass: Pass): void => {
        const endOf = (job: JobInfo) => job.startMillis! + job.estimateMillis;
        const times = [pass.nowMillis, ...pass.running.map(endOf)];
        const expected = pass.pending.map((job) =>
          Math.min(
            ...times.filter((time) =>
              fitsBeside(
                job,
                pass.running.filter((other) => endOf(other) > time),
              ),
            ),
          ),
        );
        expect(pass.pending.map((job) => pass.timeline().earliestStart(job, 1000))).toEqual(expected);
        for (const job of pass.pending) pass.start(job);
      };
      await runJobs({ schedule }, gpuCluster, jobs);
    }),
    { numRuns: propertyRuns(20) },
  ));

it.each<[string, Parameters<typeof inFirstPass>[0]]>([
  ['invalid duration NaN for reserve', (timeline, [, job]) => timeline.reserve(job!, Number.NaN)],
  ['invalid start -1 for fits', (timeline, [, job]) => timeline.fits(job!, 1, -1)],
  ['reserve needs a job that is not running', (timeline, [job]) => timeline.reserve(job!, 1)],
  ['release received "1"', (timeline) => timeline.release('1' as never)],
  ['the expected end of job 0 is undefined', (_, __, pass) => pass.timeline(() => undefined as never)],
])('names the policy in the error: %s', async (message, misuse) => {
  await expect(inFirstPass(misuse)).rejects.toThrow(`policy mine: ${message}`);
});
