import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { JobInfo, Pass } from '../../../../src/scheduler/jobs/queue-policy.ts';
import { propertyRuns } from '../../../thorough.ts';
import { conservativeStarts, easyStarts, fitsBeside } from './reference.ts';
import { anyGpuSize, anyJobs, gpuCluster, runJobs, type TestJob } from './run-jobs.ts';

const startsOf = async (...args: Parameters<typeof runJobs>) => (await runJobs(...args)).starts;

describe('on interchangeable processors', () => {
  const overestimated = anyJobs(fc.record({ pods: fc.integer({ min: 1, max: 12 }), estimate: fc.nat(20) }));

  it.each([
    ['easy', (jobs: TestJob[]) => easyStarts(jobs, 12, false)],
    ['easy-sjbf', (jobs: TestJob[]) => easyStarts(jobs, 12, true)],
    ['conservative', (jobs: TestJob[]) => conservativeStarts(jobs, 12)],
  ])('%s is the textbook algorithm', (policy, reference) =>
    fc.assert(
      fc.property(overestimated, async (jobs) => {
        expect(await startsOf(policy, '3x4c16g', jobs)).toEqual(reference(jobs));
      }),
      { numRuns: propertyRuns(25) },
    ),
  );
});

describe('on fragmented nodes with exact estimates', () => {
  /** Checks that no job starts later than any time that `promise` records for it. */
  const keepsPromises = async (
    policy: string,
    promise: (pass: Pass, record: (job: JobInfo, atMillis: number) => void) => void,
  ) =>
    await fc.assert(
      fc.property(anyJobs(anyGpuSize), async (jobs) => {
        const latest = jobs.map(() => Infinity);
        const starts = await startsOf(policy, gpuCluster, jobs, {
          around(pass, schedule) {
            schedule();
            promise(
              pass,
              ({ sequence }, atMillis) => (latest[sequence] = Math.min(latest[sequence]!, atMillis / 1000)),
            );
          },
        });
        expect(starts.filter((start, i) => start === null || start > latest[i]!)).toEqual([]);
      }),
      { numRuns: propertyRuns(25) },
    );

  it.each(['easy', 'easy-sjbf+least-allocated', 'easy+topology'])(
    '%s never delays the first waiting job',
    (policy) =>
      keepsPromises(policy, ({ pending, running, nowMillis }, record) => {
        const head = pending.find(({ state }) => state === 'pending');
        if (head === undefined) return;
        const endOf = (job: JobInfo) => job.startMillis! + job.estimateMillis;
        const ahead = [...running, ...pending.slice(0, pending.indexOf(head))];
        const times = [nowMillis, ...ahead.map(endOf)];
        record(
          head,
          Math.min(
            ...times.filter((time) =>
              fitsBeside(
                head,
                ahead.filter((job) => endOf(job) > time),
              ),
            ),
          ),
        );
      }),
  );

  it('conservative starts no job after its reservation', () =>
    keepsPromises('conservative+least-allocated', (pass, record) => {
      for (const job of pass.pending.filter(({ state }) => state === 'pending')) {
        const startMillis = pass.timeline().reservedStart(job);
        expect(startMillis).toBeLessThan(Infinity);
        record(job, startMillis);
      }
    }));
});

describe.each(['easy', 'conservative'])('%s', (policy) => {
  it('backfills a long job only beside the node that the head needs', async () => {
    const jobs = [
      { gpus: 2, run: 10 },
      { gpus: 3, run: 100 },
      { gpus: 4, run: 10 },
      { gpus: 2, run: 50 },
      { gpus: 1, run: 50 },
    ];
    expect(await startsOf(policy, '2x8c32g4gpu', jobs)).toEqual([0, 0, 10, 20, 0]);
  });

  it('reserves only nodes that match the selector', async () => {
    const selector = { 'nvidia.com/gpu.product': 'A100' };
    const jobs = [
      { gpus: 2, run: 50, selector },
      { gpus: 3, run: 10 },
      { gpus: 4, run: 10, selector },
      { gpus: 2, run: 100 },
    ];
    const cluster = '1x8c32g4gpu,gpu-model=A100+1x8c32g4gpu,gpu-model=T4';
    expect(await startsOf(policy, cluster, jobs)).toEqual([0, 0, 50, 10]);
  });

  it('does not starve a wide job if no job has an estimate', async () => {
    const narrow = [2, 4, 6].map((at) => ({ at, run: 10, estimate: null }));
    const jobs = [{ run: 10, estimate: null }, { at: 1, pods: 4, run: 10, estimate: null }, ...narrow];
    expect(await startsOf(policy, '1x4c16g', jobs)).toEqual([0, 10, 20, 20, 20]);
  });

  it('keeps the head first when a job overruns', async () => {
    const jobs = [
      { pods: 3, run: 100, estimate: 10 },
      { pods: 4, run: 10 },
      { at: 20, run: 1000 },
      { at: 30, run: 5 },
    ];
    expect(await startsOf(policy, '1x4c16g', jobs)).toEqual([0, 100, 110, 30]);
  });

  it('gives up the reservation of a job that leaves', async () => {
    const jobs = [{ pods: 3, run: 100 }, { pods: 4, run: 10, leaves: 5 }, { run: 200 }];
    expect(await startsOf(policy, '1x4c16g', jobs)).toEqual([0, null, 5]);
  });
});

describe('events=serial', () => {
  it.each(['easy', 'conservative'])(
    'lets %s see a submission before an early end at the same time',
    async (policy) => {
      const jobs = [
        { pods: 3, run: 10, estimate: 100 },
        { pods: 4, run: 10 },
        { at: 10, run: 20 },
      ];
      expect(await startsOf(policy, '1x4c16g', jobs)).toEqual([0, 10, 20]);
      expect(await startsOf(`${policy}(events=serial)`, '1x4c16g', jobs)).toEqual([0, 30, 10]);
    },
  );
});

describe('predictions', () => {
  /** Tenant a has completed jobs of 10 s. Its third job overruns that, while a wide job waits. */
  const withBackfillOf = (run: number): TestJob[] => [
    { tenant: 'a', run: 10 },
    { tenant: 'a', run: 10 },
    { tenant: 'a', at: 100, run: 500, estimate: 1000 },
    { tenant: 'b', at: 100, run: 10, pods: 4 },
    { tenant: 'c', at: 115, run },
  ];

  it.each([
    ['prediction=estimate', 985],
    ['clairvoyant=true', 485],
    ['prediction=tsafrir', 985],
    ['prediction=tsafrir,correction=tsafrir', 55],
    ['prediction=tsafrir,correction=doubling', 5],
    ['prediction=double', 992],
  ])('with %s, the longest job that is backfilled takes %i s', async (parameters, longest) => {
    const startWith = async (run: number) =>
      (await startsOf(`easy(${parameters})`, '1x4c16g', withBackfillOf(run)))[4];
    expect([await startWith(longest), await startWith(longest + 1)]).toEqual([115, 610]);
  });
});

it('conservative plans only `depth` jobs', async () => {
  const jobs = [{ pods: 3, run: 10 }, { pods: 4, run: 10 }, { run: 5 }];
  expect(await startsOf('conservative(depth=1)', '1x4c16g', jobs)).toEqual([0, 10, 20]);
  expect(await startsOf('conservative(depth=2)', '1x4c16g', jobs)).toEqual([0, 10, 0]);
});

describe('queue orders', () => {
  /** Three jobs wait for the whole machine: an old long one, a wide one, and a recent short one. */
  const jobs = [
    { pods: 4, run: 100 },
    { at: 1, pods: 3, run: 50 },
    { at: 2, pods: 4, run: 20 },
    { at: 90, pods: 3, run: 10, priority: 1 },
  ];

  it.each([
    ['fcfs', [100, 150, 170]],
    ['f1', [100, 150, 170]],
    ['sjf', [130, 110, 100]],
    ['easy(order=sjf)', [130, 110, 100]],
    ['easy(order=priority)', [110, 160, 100]],
    ['wfp3', [130, 100, 120]],
    ['easy(order=wfp3)', [130, 100, 120]],
    ['unicep', [130, 100, 120]],
    ['committed(order=sjf)', [100, 160, 150]],
    ['committed(order=wfp3)', [100, 150, 170]],
    ['committed(order=unicep,wait=unset)', [100, 150, 170]],
  ])('%s starts them at %j', async (policy, starts) => {
    expect(await startsOf(policy, '1x4c16g', jobs)).toEqual([0, ...starts]);
  });

  it('committed backfills only jobs that end strictly before the chosen job can start', async () => {
    const trace = [{ pods: 2, run: 10 }, { pods: 3, run: 10 }, { run: 10 }, { run: 9 }];
    expect(await startsOf('committed(backfill=true)', '1x4c16g', trace)).toEqual([0, 10, 10, 0]);
  });
});
