import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { propertyRuns } from '../../../thorough.ts';
import { fitsBeside, shortestRemainingEnds } from './reference.ts';
import { anyGpuSize, anyJobs, gpuCluster, runJobs } from './run-jobs.ts';

describe('srtf and srsf', () => {
  it.each(['srtf', 'srsf'])('%s is the textbook algorithm on interchangeable processors', (policy) =>
    fc.assert(
      fc.property(anyJobs(fc.record({ pods: fc.integer({ min: 1, max: 12 }) })), async (jobs) => {
        const { ends } = await runJobs(policy, '3x4c16g', jobs);
        expect(ends).toEqual(shortestRemainingEnds(jobs, 12, policy === 'srsf'));
      }),
      { numRuns: propertyRuns(25) },
    ),
  );

  it('leave a job waiting only if it does not fit beside the jobs that rank before it', () =>
    fc.assert(
      fc.property(anyJobs(anyGpuSize), async (jobs) => {
        const wronglyWaiting: string[] = [];
        await runJobs('srtf', gpuCluster, jobs, {
          around({ pending, running }, schedule) {
            const all = [...pending, ...running];
            schedule();
            for (const job of all.filter(({ state }) => state === 'pending')) {
              const before = all.filter(
                (other) => other.state === 'running' && other.remainingMillis <= job.remainingMillis,
              );
              if (fitsBeside(job, before)) wronglyWaiting.push(job.name);
            }
          },
        });
        expect(wronglyWaiting).toEqual([]);
      }),
      { numRuns: propertyRuns(25) },
    ));

  it('spare a job whose node is not needed', async () => {
    // The longest job shares its node with one that outranks the new job, so that preempting it would not help.
    const jobs = [
      { gpus: 1, run: 1000 },
      { at: 1, gpus: 3, run: 15 },
      { at: 2, gpus: 4, run: 500 },
      { at: 3, gpus: 4, run: 20 },
    ];
    const { report, starts } = await runJobs('srtf', '2x8c32g4gpu', jobs);
    expect(starts[3]).toBe(3);
    expect(report.jobs.map(({ runs }) => runs?.[0]?.endMillis === 3000)).toEqual([false, false, true, false]);
  });

  it('take more victims if the placement policy needs them', async () => {
    const jobs = [1000, 20, 900, 800].map((run, at) => ({ at, gpus: 4, run }));
    const gang = { at: 5, pods: 2, gpus: 4, run: 100 };
    const nodes: string[] = [];
    await runJobs('srtf+topology(required=rack)', '4x8c32g4gpu,racks=2', [...jobs, gang], {
      around(pass, schedule) {
        const { pending, running, nowMillis } = pass;
        schedule();
        if (nowMillis === 5000)
          nodes.push(
            ...[...running, ...pending].map(({ placement }) =>
              placement.map(({ node }) => node.at(-1)).join(''),
            ),
          );
      },
    });
    expect(nodes).toEqual(['', '1', '', '0', '23']);
  });

  it.each([
    ['srtf', 110],
    ['srtf(overhead=7)', 117],
    ['srtf(progress=restart)', 130],
    // The long job loses one checkpoint of 5 s at the short job's submission.
    ['srtf(checkpoints=muri,repack=true)', 115],
  ])('%s ends a preempted job at %i s', async (policy, end) => {
    const jobs = [
      { gpus: 4, run: 100, model: 'resnet18' },
      { at: 20, gpus: 4, run: 10 },
    ];
    expect((await runJobs(policy, '1x8c32g4gpu', jobs)).ends).toEqual([end, 30]);
  });

  it.each([{}, { startup: 0 }])('pause for the overhead at any speed, with %j', async (more) => {
    const jobs = [
      { gpus: 1, run: 4000, ...more },
      { at: 100, gpus: 1, run: 400 },
    ];
    const speedModel = { gpuSpeed: { A100: 4 } };
    const { ends, report } = await runJobs('srtf(overhead=400)', '1x8c32g1gpu,gpu-model=A100', jobs, {
      speedModel,
    });
    expect([ends, report.metrics['wasted']]).toEqual([[1500, 200], 400 / 3600]);
  });

  it('waste only the part of an overhead that has passed', async () => {
    const jobs = [{ run: 1000 }, { at: 100, run: 10 }, { at: 130, run: 10 }];
    const { ends, report } = await runJobs('srtf(overhead=50)', '1x1c1g', jobs);
    expect([ends[0], report.metrics['wasted']]).toEqual([140 + 50 + 900, (20 + 50) / 3600]);
  });

  it('rank by estimates without clairvoyance', async () => {
    const jobs = [
      { run: 100, estimate: 25 },
      { at: 20, run: 10 },
    ];
    const { ends, report } = await runJobs('srtf(clairvoyant=false)', '1x1c1g', jobs);
    expect([ends, report.clairvoyant]).toEqual([[100, 110], false]);
  });
});

describe('tiresias', () => {
  it('demotes a job when its GPU time reaches a threshold, without any other event', async () => {
    const jobs = [0, 1].map((at) => ({ at, gpus: 4, run: 100, estimate: null }));
    const { report } = await runJobs('tiresias(thresholds=40:120)', '1x8c32g4gpu', jobs);
    const runs = report.jobs.map((job) =>
      job.runs!.map(({ startMillis, endMillis }) => `${startMillis / 1000}-${endMillis / 1000}`),
    );
    expect(runs).toEqual([
      ['0-10', '20-40', '60-130'],
      ['10-20', '40-60', '130-200'],
    ]);
  });

  it('keeps a running job before an older one that waits in the same queue', async () => {
    const jobs = [
      { gpus: 2, run: 10 },
      { gpus: 4, run: 10 },
      { gpus: 2, run: 30 },
    ];
    expect((await runJobs('tiresias', '1x8c32g4gpu', jobs)).starts).toEqual([0, 30, 0]);
  });

  it('rounds the time of a demotion up on request', async () => {
    const jobs = [0, 1].map((at) => ({ at, gpus: 4, run: 100 }));
    const startWith = async (round: boolean) =>
      (await runJobs(`tiresias(thresholds=10,round=${round})`, '1x8c32g4gpu', jobs)).starts[1];
    expect([await startWith(false), await startWith(true)]).toEqual([2.5, 3]);
  });
});
