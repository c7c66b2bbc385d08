import { describe, expect, it } from 'vitest';

import { defaultFaults } from '../../bench/scheduling/replay/faults.ts';
import { replay, type ReplayOptions } from '../../bench/scheduling/replay/replay.ts';
import { StallGuard } from '../../bench/scheduling/replay/stall-guard.ts';
import type { Job } from '../../bench/scheduling/replay/trace.ts';
import { RandomStream } from '../../bench/scheduling/statistics/random-stream.ts';
import { parseCluster } from '../../bench/scheduling/traces/cluster.ts';
import { tracePod } from '../../bench/scheduling/traces/objects.ts';
import { unresolvable, type Plugin, type Profile } from '../../src/scheduler/framework.ts';
import type { QueuePolicy } from '../../src/scheduler/jobs/queue-policy.ts';
import { firstFit } from '../../src/scheduler/policies/first-fit.ts';

/** Submission and run time in seconds, and cores per pod. */
type Row = readonly [submit: number, run: number, cpus: number, more?: Partial<Job> & { priority?: number }];

function run(cluster: string, rows: readonly Row[], profile: Profile, options: Partial<ReplayOptions> = {}) {
  const jobs = rows.map(([submit, seconds, cpus, { priority = 0, ...more } = {}], i): Job => {
    const pod = tracePod('job', { milliCpu: 1000 * cpus, memoryMib: 1 });
    return {
      name: `job-${i}`,
      tenant: 'a',
      submitMillis: 1000 * submit,
      runMillis: 1000 * seconds,
      podCount: 1,
      pod: { ...pod, spec: { ...pod.spec, priority } },
      ...more,
    };
  });
  const warnings: string[] = [];
  const warn = (line: string): void => void warnings.push(line);
  const report = replay(
    { name: '', nodes: parseCluster(cluster), jobs },
    { profile, seed: 1, warn, ...options },
  );
  const starts = report.jobs.map(({ startMillis }) => startMillis && startMillis / 1000);
  return { ...report, warnings, starts };
}

const withQueue = (queue: QueuePolicy): Profile => ({ ...firstFit, name: 'mine', queue });
const withPlugin = (plugin: Omit<Plugin, 'name'>): Profile => ({
  ...firstFit,
  name: 'mine',
  plugins: [...firstFit.plugins, { plugin: { name: 'mine', ...plugin }, weight: 0 }],
});

function randomRows(seed: number, count: number): readonly Row[] {
  const random = new RandomStream(`${seed}`);
  let submit = 0;
  return Array.from({ length: count }, () => [
    (submit += random.oneOf([0, 1, 5])),
    random.oneOf([3, 10, 40]),
    random.oneOf([1, 2, 3]),
    { podCount: random.oneOf([1, 1, 2, 3]) },
  ]);
}

describe.each([
  ['a placement policy', firstFit],
  ['a queue policy', withQueue({})],
])('a replay with %s', (_, profile) => {
  it('logs a waiting job once, however long it waits', () => {
    const lines: string[] = [];
    const rows: Row[] = [
      [0, 31_536_000, 3],
      [1, 10, 2, { podCount: 2 }],
    ];
    const { decisions } = run('1x4c16g', rows, profile, { write: (line) => lines.push(line) });
    expect(decisions).toBe(3);
    expect(lines.map((line) => JSON.parse(line))).toEqual([
      { at: 0, pod: 'default/job-0', node: 'node-0-00000' },
      { at: 1000, pod: 'default/job-1', node: null, reason: expect.stringMatching(/cpu/i) },
      { at: 31_536_000_000, pod: 'default/job-1', node: 'node-0-00000', nodes: { 'node-0-00000': 2 } },
    ]);
  });

  it('runs jobs without run time, and reports finite metrics', () => {
    const { starts, metrics, warnings } = run(
      '1x4c16g',
      [
        [5, 0, 4],
        [5, 0, 4],
      ],
      profile,
    );
    expect(starts).toEqual([5, 5]);
    expect(Object.values(metrics).filter((value) => !Number.isFinite(value))).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining('no contention')]);
  });

  it('counts and explains the unfinished jobs', () => {
    const rows: Row[] = [
      [0, 10, 5],
      [0, Infinity, 3],
      [1, 10, 2],
      [1, 10, 2, { leavesAtMillis: 9000 }],
      [2, 10, 1],
    ];
    const { jobs, metrics, warnings } = run('1x4c16g', rows, profile);
    expect(jobs.map((job) => job.unfinished)).toEqual(['fits-no-node', 'running', 'held', 'left', undefined]);
    expect(metrics).toMatchObject({ unfinished: 4, jct: 10 });
    expect(warnings).toEqual([expect.stringMatching(/4 of 5 jobs did not finish.* 1 cannot fit .*job-0/)]);
  });

  it('counts added nodes as capacity, and restarts the jobs of removed nodes', () => {
    const rows: Row[] = [
      [0, 100, 4],
      [10, 100, 4],
    ];
    const addedNodes = parseCluster('1x1c1g+3x4c16g').slice(1);
    const added = run('1x4c16g', rows, profile, { change: { atDecision: 0, addedNodes } });
    expect(added.metrics['cpu']).toBe(25);
    const removed = run('2x4c16g', rows, profile, {
      change: { atDecision: 2, removedNodes: ['node-0-00000'] },
    });
    expect(removed.jobs[0]).toMatchObject({ restarts: 1, waitMillis: 100_000, endMillis: 210_000 });
    expect(removed.metrics['wasted']).toBeCloseTo(10 / 3600);
  });

  it('finishes every job despite faults and watch lag', () => {
    const faults = {
      ...defaultFaults,
      nodeFailuresPerDay: 1000,
      nodeDownMillis: 9000,
      leaderLossesPerDay: 500,
    };
    const { metrics, samples } = run('4x4c16g', randomRows(1, 200), profile, { faults });
    expect(metrics['unfinished']).toBe(0);
    expect(metrics['wasted']).toBeGreaterThan(0);
    expect(Math.max(...samples.map(({ cpuPercent }) => cpuPercent))).toBeLessThanOrEqual(100);
    expect(samples.at(-1)).toMatchObject({ cpuPercent: 0, pendingPods: 0 });
  });

  it('slows jobs down by their nodes', () => {
    const gpuPod = tracePod('job', {
      milliCpu: 4000,
      memoryMib: 1,
      gpu: { count: 1, milli: 1000, models: [] },
    });
    const speedModel = {
      gpuSpeed: { fast: 4, slow: 0.5 },
      nodeSlowdown: 2,
      rackSlowdown: 3,
      jobs: [{ labels: { model: 'big' }, gpuSpeed: { fast: 2 } }],
    };
    const secondsOf = (cluster: string, more: Partial<Job>) =>
      run(cluster, [[0, 120, 4, more]], profile, { speedModel }).metrics['jct'];
    expect(secondsOf('2x8c16g', { podCount: 2 })).toBe(120);
    expect(secondsOf('2x4c16g', { podCount: 2 })).toBe(240);
    expect(secondsOf('2x4c16g,racks=2', { podCount: 2 })).toBe(360);
    const fast = '1x4c16g1gpu,gpu-model=fast';
    expect(secondsOf(fast, { pod: gpuPod })).toBe(30);
    expect(secondsOf(fast, { pod: gpuPod, labels: { model: 'big' } })).toBe(60);
    expect(secondsOf(`${fast}+1x4c16g1gpu,gpu-model=slow`, { pod: gpuPod, podCount: 2 })).toBe(480);
  });
});

describe('a queue policy', () => {
  it('gets all changes of an instant in one pass, with the ends in the order of their starts', () => {
    const passes: string[] = [];
    const profile = withQueue({
      schedule(pass) {
        const names = (jobs: typeof pass.ended): string => jobs.map(({ name }) => name.at(-1)).join('');
        passes.push(`${pass.nowMillis / 1000} +${names(pass.submitted)} -${names(pass.ended)}`);
        for (const job of pass.pending.toReversed()) pass.start(job);
      },
    });
    run(
      '1x4c16g',
      [
        [0, 10, 1],
        [0, 10, 1],
        [4, 6, 1],
        [10, 1, 1],
      ],
      profile,
    );
    expect(passes).toEqual(['0 +01 -', '4 +2 -', '10 +3 -102', '11 + -3']);
  });

  it('may hold a job until a timer, but not keep the replay running forever', () => {
    const holdUntil = (millis: number): Profile =>
      withQueue({
        schedule(pass) {
          if (pass.nowMillis < millis) pass.wakeAt(pass.nowMillis + 1000);
          else for (const job of pass.pending) pass.start(job);
        },
      });
    const rows = Array.from({ length: 100 }, (): Row => [0, 1, 0.01]);
    expect(run('1x4c16g', rows, holdUntil(500_000)).starts[0]).toBe(500);
    expect(run('1x4c16g', rows, holdUntil(Infinity)).jobs[0]?.unfinished).toBe('held');
  });
});

it('fails a policy that preempts endlessly, unless jobs arrive or end in between', () => {
  const guard = new StallGuard();
  const preempt = (count: number): void => {
    for (let i = 0; i < count; i++) guard.preempted('mine');
  };
  preempt(500_000);
  guard.progressed();
  preempt(500_000);
  expect(() => preempt(1)).toThrow('policy mine: keeps setting timers or preempting jobs');
});

describe('the pod queue', () => {
  it.each([1, 2, 3, 4, 5])('starts jobs exactly when trying all of them would, with seed %i', (seed) => {
    const rows = randomRows(seed, 150);
    expect(run('3x4c16g', rows, firstFit).starts).toEqual(run('3x4c16g', rows, withQueue({})).starts);
  });

  it.each([1, 3])('tries a job of %i pods a constant number of times, however many jobs wait', (podCount) => {
    let attempts = 0;
    const profile = withPlugin({ preFilter: () => void attempts++ });
    const rows = Array.from({ length: 300 }, (_, i): Row => [i, 1000 + i, 1, { podCount }]);
    expect(run('1x4c16g', rows, profile).metrics['unfinished']).toBe(0);
    expect(attempts).toBeLessThan(4 * podCount * rows.length);
  });

  it("is in the order of a policy's `less`", () => {
    const profile = withPlugin({
      less: (a, b) => a.pod.shape.requests.milliCpu < b.pod.shape.requests.milliCpu,
    });
    expect(
      run(
        '1x4c16g',
        [
          [0, 100, 4],
          [1, 100, 4],
          [2, 10, 1],
        ],
        profile,
      ).starts,
    ).toEqual([0, 110, 100]);
  });

  it('retries pods that a stateful policy distinguishes by name', () => {
    const turns = ['job-2', 'job-1', 'job-0'];
    const profile = withPlugin({
      preFilter: ({ name }) => (name === turns[0] ? undefined : { everywhere: unresolvable('not its turn') }),
      reserve: () => void turns.shift(),
    });
    expect(
      run(
        '1x2c16g',
        [
          [1, 10, 1],
          [2, 10, 1],
          [3, 10, 1],
        ],
        profile,
      ).starts,
    ).toEqual([13, 3, 3]);
  });

  it('ends although Permit rejects every pod', () => {
    const profile = withPlugin({ permit: () => unresolvable('never') });
    expect(
      run(
        '1x4c16g',
        [
          [0, 1, 1],
          [0, 1, 1],
        ],
        profile,
      ).metrics['unfinished'],
    ).toBe(2);
  });

  it.each([
    [{ progress: 'restart', overheadMillis: 0 }, 200, 180],
    [{ progress: 'keep', overheadMillis: 0 }, 110, 0],
    [{ progress: 'keep', overheadMillis: 5000 }, 115, 10],
  ] as const)('preempts a gang for a gang at the cost %o', (preemption, end, wastedSeconds) => {
    const rows: Row[] = [
      [0, 100, 4, { podCount: 2 }],
      [90, 10, 3, { podCount: 2, priority: 1 }],
    ];
    const { jobs, metrics } = run('2x4c16g', rows, firstFit, { preemption });
    expect(jobs[0]).toMatchObject({
      waitMillis: 10_000,
      runs: [
        { startMillis: 0, endMillis: 90_000 },
        { startMillis: 100_000, endMillis: 1000 * end },
      ],
    });
    expect(metrics).toMatchObject({ wait: 5, preemptions: 2, slowdown: (end / 100 + 1) / 2 });
    expect(metrics['wasted']).toBeCloseTo(wastedSeconds / 3600);
  });
});
