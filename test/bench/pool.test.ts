import { describe, expect, it } from 'vitest';

import { runInPool } from '../../bench/scheduling/runs/pool.ts';
import { workspace } from './bench-command.ts';

const worker = `
import { parentPort } from 'node:worker_threads';
parentPort.on('message', ({ plan }) => {
  if (plan.policy === 'throws') throw new TypeError('broken');
  if (plan.policy === 'exits') process.exit(7);
  parentPort.postMessage({ report: plan });
});`;

const tasksOf = (...policies: string[]) =>
  policies.map((policy) => ({
    plan: { trace: { text: 'synthetic,nodes=3,jobs=10' }, policy, seed: 1, withFaults: false },
    detail: 'metrics',
  }));

describe('the pool', () => {
  it('reports a worker that throws or exits, and runs the other tasks', async () => {
    const workerScript = workspace({ 'worker.mjs': worker }).path('worker.mjs');
    const outcomes = [];
    await runInPool(tasksOf('throws', 'exits', 'a', 'b'), {
      workerScript,
      threads: 2,
      onOutcome: (outcome, index) => (outcomes[index] = outcome.error ?? outcome.report.policy),
    });
    expect(outcomes).toEqual([
      expect.stringMatching(/^cannot replay throws with seed 1: TypeError: broken, at .*worker.mjs.*$/),
      'cannot replay exits with seed 1: its thread exited with code 7',
      'a',
      'b',
    ]);
  });

  it('stops at the first outcome that the caller rejects', async () => {
    const workerScript = workspace({ 'worker.mjs': worker }).path('worker.mjs');
    let count = 0;
    const onOutcome = () => {
      count++;
      throw new Error('stop');
    };
    await expect(runInPool(tasksOf(...'abcdef'), { workerScript, threads: 2, onOutcome })).rejects.toThrow(
      'stop',
    );
    expect(count).toBeLessThanOrEqual(2);
  });

  it.each([
    [['fcfs'], 8],
    [['fcfs', 'sjf'], 1],
  ])('starts no worker for %j on %i threads, and returns no jobs', async (policies, threads) => {
    const outcomes = [];
    await runInPool(tasksOf(...policies), {
      workerScript: '/absent.js',
      threads,
      onOutcome: (each) => outcomes.push(each),
    });
    expect(outcomes.map(({ report }) => [report.policy, report.jobs])).toEqual(
      policies.map((name) => [name, undefined]),
    );
  });
});
