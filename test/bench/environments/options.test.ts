import { describe, expect, it } from 'vitest';

import { differenceOf, Placements } from '../../../bench/scheduling/environments/differences.ts';
import { planPace } from '../../../bench/scheduling/environments/time-scale.ts';
import { bench } from '../bench-command.ts';
import { traceOf } from './fixtures.ts';

describe('the flags of environments', () => {
  it.each([
    ['--on simm', 'invalid --on "simm"'],
    ['--on sim,sim', 'name each environment once'],
    ['--time-scale 10', 'add --on sim or --on live'],
    ['--on sim --time-scale 0', 'invalid --time-scale "0"'],
    ['--on sim --kubeconfig file', '--kubeconfig applies only to a live run'],
    ['--on live --scheduler-name other', '--scheduler-name needs a scheduler'],
    ['--on live --scheduler program --kubeconfig file', 'give it another name with --scheduler-name'],
    ['--on live --scheduler {kubeconfg}', 'unknown placeholder {kubeconfg}'],
    [
      '--on replay,sim --trace synthetic,jobs=10001,gangs=0',
      'append ,jobs=N to --trace, with N at most 10000',
    ],
  ])('reject %s', async (flags, message) => {
    await expect(bench('replay', ...flags.split(' '))).rejects.toThrow(message);
  });
});

describe('the time scale', () => {
  const spread = (count: number, gap: number, run: number) =>
    traceOf(
      ['a'],
      Array.from({ length: count }, (_, i) => ({ submit: i * gap, run, cpus: 0.001 })),
    );

  it.each([
    ['fits a long trace into a minute', spread(61, 1000, 10), 1000],
    ['shortens the median job to five seconds', spread(2, 1, 1000), 200],
    ['leaves the control plane time for a burst', spread(1000, 0, 1000), 20],
    ['never slows a trace down', spread(2, 1, 1), 1],
  ])('%s', (_, trace, timeScale) => {
    expect(planPace(trace, 'live', undefined).timeScale).toBe(timeScale);
  });

  it('must keep a simulation within its limit', () => {
    expect(() => planPace(spread(2, 144_000, 0), 'sim', 2)).toThrow('raise --time-scale to at least 10');
  });
});

describe('the difference between two runs', () => {
  function runOf(metrics: object, starts: (number | null)[], nodes: string) {
    const placements = new Placements();
    const jobs = starts.map((start, i) => ({ name: `${i}`, startMillis: start && start * 1000 }));
    for (const [i, node] of [...nodes].entries()) {
      placements.add(JSON.stringify({ pod: `default/${i}`, node: null }));
      placements.add(JSON.stringify({ pod: `default/${i}`, node }));
    }
    return { environment: 'sim', report: { policy: 'p', metrics, jobs }, placements } as never;
  }

  it('compares the metrics, and the jobs that started in both', () => {
    const baseline = runOf({ wait: 10, late: 0, wasted: 0 }, [10, 10, 20, 30, 40], 'aaaaa');
    const run = runOf({ wait: 12, late: 1, wasted: 0 }, [12, 11, 50, 29, null], 'abab');
    expect(differenceOf(run, baseline)).toMatchObject({
      relative: { wait: 0.2, late: null, wasted: 0 },
      jobs: {
        compared: 4,
        startDifferenceSeconds: { min: -1, median: 1, max: 30, meanAbsolute: 8.5 },
        sameOrder: 0.75,
        sameNodes: 0.5,
      },
    });
  });
});
