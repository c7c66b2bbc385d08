import { describe, expect, it } from 'vitest';

import { runJobs, type TestJob } from './run-jobs.ts';

const times = (count: number, job: TestJob): TestJob[] => Array.from({ length: count }, () => job);

/** Returns the number of jobs of the tenants a, b and c that run at this time. */
async function runningAt(
  seconds: number,
  policy: string,
  cluster: string,
  jobs: readonly TestJob[],
): Promise<number[]> {
  const { report } = await runJobs(policy, cluster, jobs);
  const running = report.jobs.filter((job) =>
    (job.runs ?? [job]).some(
      ({ startMillis, endMillis }) => startMillis! <= seconds * 1000 && seconds * 1000 < endMillis!,
    ),
  );
  return ['a', 'b', 'c'].map((name) => running.filter(({ tenant }) => tenant === name).length);
}

describe('drf', () => {
  it("equalizes the dominant shares in the paper's example", async () => {
    const jobs = [
      ...times(9, { tenant: 'a', cpus: 1, gib: 4, run: 10 }),
      ...times(9, { tenant: 'b', cpus: 3, gib: 1, run: 10 }),
    ];
    expect(await runningAt(0, 'drf', '1x9c18g', jobs)).toEqual([3, 2, 0]);
  });

  it('divides by weight', async () => {
    const jobs = ['a', 'b'].flatMap((tenant) => times(8, { tenant, gpus: 1, run: 10 }));
    expect(await runningAt(0, 'drf(weights=b=3)', '1x64c64g8gpu', jobs)).toEqual([2, 6, 0]);
  });

  it('holds resources for the tenant with the lowest share only if it is blocking', async () => {
    const jobs = [
      { tenant: 'a', run: 10 },
      { tenant: 'b', cpus: 4, run: 10 },
      { tenant: 'a', run: 10 },
    ];
    expect((await runJobs('drf', '1x4c4g', jobs)).starts).toEqual([0, 10, 0]);
    expect((await runJobs('drf(blocking=true)', '1x4c4g', jobs)).starts).toEqual([0, 10, 20]);
  });
});

describe('quota', () => {
  /** Tenant a wants the whole cluster from the beginning, and b from 10 s on. */
  const jobs = [...times(8, { tenant: 'a', run: 100 }), ...times(8, { tenant: 'b', at: 10, run: 100 })];

  it.each([
    ['quota', 8, [4, 4]],
    ['quota(reclaim=never)', 8, [8, 0]],
    ['quota(reclaim=lower-priority)', 8, [8, 0]],
    ['quota(nominal=a=2c:b=6c)', 8, [2, 6]],
    ['quota(nominal=b=25%)', 8, [6, 2]],
    ['quota(nominal=a=2c:b=6c,borrow=a=1c)', 3, [2, 6]],
    ['quota(nominal=a=2c:b=6c,lend=b=3c,reclaim=never)', 5, [5, 3]],
    ['quota(nominal=a=2c:b=3c,borrow=0)', 2, [2, 3]],
    ['quota(nominal=a=2c:b=3c:c=3c,cohorts=a=x:c=x)', 5, [5, 3]],
  ])('%s lets a run %i jobs alone, and then divides them as %j', async (policy, alone, shared) => {
    expect(await runningAt(5, policy, '2x4c16g', jobs)).toEqual([alone, 0, 0]);
    expect(await runningAt(15, policy, '2x4c16g', jobs)).toEqual([...shared, 0]);
  });

  it('reclaims from the job with the lowest priority, then the latest start, and no more than it needs', async () => {
    const borrowers = [0, 1, 0, 1].map((priority, at) => ({ tenant: 'a', at, priority, run: 100 }));
    const { restarts } = await runJobs('quota', '1x4c16g', [...borrowers, { tenant: 'b', at: 10, run: 10 }]);
    expect(restarts).toEqual([0, 0, 1, 0, 0]);
  });

  it('spares a job that it considered first, if a later victim frees enough', async () => {
    const borrowers = [3, 1].map((cpus, at) => ({ tenant: 'a', at, cpus, run: 100 }));
    const owners = [2, 2].map((cpus) => ({ tenant: 'b', at: 10, cpus, run: 10, priority: 1 }));
    expect((await runJobs('quota', '1x4c16g', [...borrowers, ...owners])).restarts).toEqual([1, 0, 0, 0]);
  });

  it('does not preempt for a job that must borrow itself', async () => {
    const { starts } = await runJobs('quota', '1x4c16g', [
      ...times(4, { tenant: 'a', run: 100 }),
      { tenant: 'b', at: 10, pods: 3, run: 10 },
    ]);
    expect(starts.at(-1)).toBe(100);
  });

  it("preempts a tenant's own jobs of lower priority on request", async () => {
    const own = [{ run: 100 }, { at: 10, run: 10, priority: 1 }];
    expect((await runJobs('quota', '1x1c1g', own)).ends).toEqual([100, 110]);
    expect((await runJobs('quota(within=lower-priority)', '1x1c1g', own)).ends).toEqual([120, 20]);
    expect((await runJobs('quota(within=lower-priority,progress=keep)', '1x1c1g', own)).ends).toEqual([
      110, 20,
    ]);
  });

  it("keeps a tenant's jobs in order if it is blocking", async () => {
    const own = [{ run: 10 }, { pods: 2, run: 10 }, { run: 10 }];
    expect((await runJobs('quota', '1x2c1g', own)).starts).toEqual([0, 10, 0]);
    expect((await runJobs('quota(blocking=true)', '1x2c1g', own)).starts).toEqual([0, 10, 20]);
  });
});
