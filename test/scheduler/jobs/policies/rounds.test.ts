import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { solveWithHighs } from '../../../../src/host/policies/highs.ts';
import { maxMinFractions } from '../../../../src/scheduler/jobs/policies/gavel.ts';
import { propertyRuns } from '../../../thorough.ts';
import { runJobs, type TestJob } from './run-jobs.ts';

describe('tiresias-rounds', () => {
  it('starts and demotes jobs only in rounds', async () => {
    const jobs = [
      { run: 200, gpus: 4 },
      { at: 20, run: 30, gpus: 4 },
      { at: 1000, run: 1 },
    ];
    const endsWith = async (more: string) =>
      (await runJobs(`tiresias-rounds(threshold=480${more})`, '1x8c8g4gpu', jobs)).ends;
    expect(await endsWith(',fixed=true,delay=10')).toEqual([270, 160, 1031]);
    expect(await endsWith('')).toEqual([230, 150, 1001]);
  });

  it('moves later jobs for one that the free GPUs are too scattered for', async () => {
    const jobs = [
      { run: 500, gpus: 1 },
      { run: 500, gpus: 1 },
      { at: 1, run: 10, gpus: 4 },
    ];
    expect((await runJobs('tiresias-rounds(threshold=60)', '2x8c8g4gpu', jobs)).ends).toEqual([500, 500, 70]);
  });
});

describe('optimus', () => {
  const elastic = { run: 1000, gpus: 1, sizes: [1, 8] } as const;

  it.each<[string, Partial<TestJob>[], number[]]>([
    ['by the square root of the work', [{ run: 9000 }, {}], [6, 2]],
    ['by the estimates', [{}, { estimate: 9000 }], [2, 6]],
    ['to the earliest of equal jobs', [{}, {}, {}], [3, 3, 2]],
    ['only while a job gains', [{ throughput: '1=1 3=2 4=1.9' }, { sizes: [1, 2] }], [3, 2]],
    ['by the layout', [{ throughput: '1@1=1 4@1=4 5@2=3' }], [4]],
    ['beside rigid jobs', [{}, { pods: 5, sizes: undefined }], [3, 5]],
  ])('gives out GPUs %s', async (_, jobs, sizes) => {
    const { report } = await runJobs(
      'optimus',
      '2x8c8g4gpu',
      jobs.map((job) => ({ ...elastic, ...job })),
    );
    expect(report.jobs.map(({ runs, podCount }) => runs?.[0].podCount ?? podCount)).toEqual(sizes);
  });

  it('grows a job only as far as the nodes can hold it', async () => {
    expect(await runJobs('optimus', '3x8c8g4gpu', [{ ...elastic, run: 900, gpus: 3 }])).toMatchObject({
      ends: [300],
      restarts: [0],
    });
  });
});

describe('gavel', () => {
  it('gives the fast GPU to the jobs that gain most from it', () => {
    const demands = [
      [40, 10],
      [12, 4],
      [100, 50],
    ].map((speeds) => ({ count: 1, gpus: 1, speeds }));
    // With these elevenths, both GPUs are full and every job has 8/11 of its mean throughput.
    expect(maxMinFractions(demands, [1, 1], solveWithHighs).flat()).toEqual(
      [5, 0, 5, 1, 1, 10].map((each) => expect.closeTo(each / 11, 4)),
    );
  });

  it('is max-min fairness in GPUs on one model', async () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 16 }), { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(sizes, (all) => {
        const demands = all.toSorted((a, b) => a - b).map((gpus) => ({ count: 2, gpus, speeds: [3] }));
        let left = 32;
        for (const [i, [fraction]] of maxMinFractions(demands, [64], solveWithHighs).entries()) {
          const share = Math.min(demands[i].gpus, left / (all.length - i));
          expect(fraction * demands[i].gpus).toBeCloseTo(share, 3);
          left -= share;
        }
      }),
      { numRuns: propertyRuns(15) },
    );
  });

  it('realizes the fractions over many rounds', async () => {
    const jobs = [4, 3, 2].map((fast) => ({
      run: (40_000 * (fast + 1)) / 2,
      gpus: 1,
      throughput: `K80:1=1 V100:1=${fast}`,
    }));
    const { ends } = await runJobs('gavel', '1x8c8g1gpu,gpu-model=K80+1x8c8g1gpu,gpu-model=V100', jobs);
    for (const end of ends) expect(Math.abs(end / 55_000 - 1)).toBeLessThan(0.025);
  });

  it('reports a program without an optimum', () => {
    expect(() => solveWithHighs('Maximize\no: x\nSubject To\nc: x <= -1\nEnd')).toThrow(
      'status is Infeasible',
    );
  });
});
