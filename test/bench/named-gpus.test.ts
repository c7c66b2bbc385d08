import { describe, expect, it } from 'vitest';

import { runReplay } from '../../bench/scheduling/api.ts';
import { directoryWith } from '../host/policies/policy-directory.ts';
import { endSeconds } from './run-policy.ts';
import { writeFile } from './traces/files.ts';

const node = 'node-0-00000';
const run = (rows, policy, options = {}) =>
  runReplay({
    trace: writeFile(`submit,run,pods,gpus\n${rows}\n`),
    cluster: '1x8c32g4gpu',
    policy,
    onWarning: () => {},
    ...options,
  });
const startWith = (part) => ({
  schedule(pass) {
    for (const job of pass.pending) pass.start(job, [{ node, podCount: job.podCount, ...part }]);
  },
});
const model = (name, text) => ({ speedModel: `${directoryWith({ [name]: text })}/${name}` });
const twoJobs = '0,100,1,1\n0,100,1,1';

describe('the devices of a placement', () => {
  it.each([
    ['0,100,2,2', [3, 1, 0, 2]],
    ['0,100,2,0.5', [3, 3]],
  ])('are those that %s gets', async (row, devices) => {
    for (const policy of [startWith({ devices }), { place: () => [{ node, podCount: 2, devices }] }])
      expect((await run(row, policy)).placements[0][0].devices).toEqual(devices);
  });

  it('are reported as unused under another name', async () => {
    const warnings = [];
    await run(twoJobs, startWith({ device: 1 }), { onWarning: (line) => warnings.push(line) });
    expect(warnings.join()).toContain('the field "device" of a placement has no effect');
  });

  it('make a job wait while they are in use', async () => {
    expect(endSeconds(await run(twoJobs, startWith({ devices: [1] })))).toEqual([100, 200]);
  });

  it.each([
    [1, 100],
    [2, 110],
  ])('restart a job only if they change (%d)', async (device, end) => {
    const schedule = (pass) => {
      startWith({ devices: [1] }).schedule(pass);
      if (pass.nowMillis === 0) pass.wakeAt(10_000);
      for (const job of pass.nowMillis === 10_000 ? pass.running : []) {
        expect(pass.speed(job, job.placement)).toBe(1);
        pass.preempt(job);
        pass.start(job, [{ node, podCount: 1, devices: [device] }]);
      }
    };
    expect(endSeconds(await run('0,100,1,1', { schedule }))).toEqual([end]);
  });

  it.each([
    [{ devices: [1] }, 'an array of 2 indexes'],
    [{ devices: [1, 4] }, 'has no GPU 4'],
    [{ devices: [1, '2'] }, 'has no GPU "2"'],
    [{ devices: [1, 1] }, 'GPU 1 twice'],
    [{ requests: { gpuMilli: 1001 } }, 'at most 1000'],
    [{ requests: { gpuMilli: 0.5 } }, 'a positive integer'],
  ])('reject %j', async (part, message) => {
    await expect(run('0,100,1,2', startWith(part))).rejects.toThrow(message);
  });
});

describe('a share of a GPU', () => {
  const half = startWith({ devices: [1], requests: { gpuMilli: 500 } });

  it('slows a job in proportion, and counts as that share', async () => {
    const result = await run(twoJobs, half);
    expect(endSeconds(result)).toEqual([200, 200]);
    expect(result.metrics.gpu).toBe(25);
    expect(result.placements[1]).toMatchObject([{ gpus: 0.5, devices: [1] }]);
  });

  it('takes its speed from neighbors', async () => {
    const result = await run('0,100,1,1\n0,200,1,1', half, model('m.yaml', 'neighbors: [{gpu: 1.5}]'));
    expect(endSeconds(result)).toEqual([150, 250]);
  });
});

describe('a speed model in code', () => {
  it.each(['fcfs', 'kube-default'])('sees all running jobs under %s', async (policy) => {
    const code = `export const slowdowns = (jobs) => jobs.map(({ startMillis }) =>
      startMillis > 0 ? 1 : jobs.flatMap(({ pods }) => pods).filter((pod) => pod.node.name === '${node}' && pod.devices.length === 1).length);`;
    expect(endSeconds(await run('0,100,1,1\n10,30,2,1', policy, model('m.js', code)))).toEqual([120, 40]);
  });

  it.each([
    ['export const other = 1;', 'expected `export function slowdowns'],
    ['export const slowdowns = () => [];', 'one factor for each job'],
    ['export const slowdowns = (jobs) => jobs.map(() => 0);', 'returned 0 for job'],
    ['export const slowdowns = (jobs) => jobs.reverse().map(() => 1);', 'read only'],
  ])('rejects %s', async (code, message) => {
    await expect(run(twoJobs, 'fcfs', model('m.js', code))).rejects.toThrow(message);
  });
});
