import { describe, expect, it } from 'vitest';

import { replay } from '../../bench/scheduling/replay/replay.ts';
import { readTraceSource } from '../../bench/scheduling/traces/registry.ts';
import { loadPolicy } from '../../src/host/policies/load-policy.ts';
import { deschedulersOf } from '../../src/scheduler/descheduling.ts';
import { directoryWith } from '../host/policies/policy-directory.ts';
import { writeFile } from './traces/files.ts';

async function run(code, table, format = '') {
  const cluster = '2x8c32g';
  const directory = directoryWith({ 'p.js': `export const policy = ${code};` });
  const profile = (await loadPolicy(`${directory}/p.js`)).create();
  return replay(
    readTraceSource({ text: `${format}${writeFile(table)}`, cluster }, 1, () => {}),
    { profile, seed: 1 },
  );
}

/** Fills the first node, and from the first round on wants it empty. */
const drainsFirst = `{
  preScore: (pod, nodes, { nowMillis }) => ({ score: (node) => (node === nodes[0]) === (nowMillis === 0) ? 100 : 0 }),
  deschedule: ({ nodes }) => [...nodes[0].pods.values()],
}`;
const restartSeconds = ({ jobs }) => jobs.map(({ runs }) => runs[1]?.startMillis / 1000);

describe('a policy that evicts', () => {
  it('moves as many replicas in a round as the budget allows', async () => {
    const report = await run(drainsFirst, 'service,replicas,demand,ready-after,budget\nweb,4,1|1,90s,2\n');
    expect(restartSeconds(report)).toEqual([60, 60, 180, 180]);
    expect(report.metrics).toMatchObject({ evictions: 4, preemptions: 0, unserved: 0, wasted: 0 });
  });

  it('causes unserved demand without a budget', async () => {
    const report = await run(drainsFirst, 'service,replicas,demand,ready-after\nweb,4,1|1,90s\n');
    expect(restartSeconds(report)).toEqual([60, 60, 60, 60]);
    expect(report.metrics.unserved).toBe(15);
  });

  it.each([
    ['evict', 1],
    ['preempt', 0],
  ])('restarts a job in one pass with %s', async (action, evictions) => {
    const code = `{ preScore: (pod, nodes, { nowMillis }) => ({ score: (node) => (node === nodes[0]) === (nowMillis === 0) ? 100 : 0 }),
      schedule(pass) {
        for (const job of pass.pending) pass.start(job);
        if (pass.nowMillis === 0) pass.wakeAt(1000);
        if (pass.nowMillis === 1000) for (const job of pass.running) { pass.${action}(job); pass.start(job); }
      } }`;
    const { metrics } = await run(code, 'name,submit,run,cpu\na,0,10,1\n', 'csv:');
    expect(metrics).toMatchObject({ evictions, preemptions: 0 });
  });

  it.each([
    ['{ deschedule: () => ["web"] }', 'an array of pods'],
    ['{ deschedule() {}, descheduleIntervalMillis: 1 }', 'must be from 1000'],
    ['{ score: () => 0, descheduleIntervalMillis: 1000 }', 'no effect without'],
    ['{ deschedule() {}, order: () => 0 }', 'call `pass.evict`'],
  ])('is refused as %s', async (code, message) => {
    await expect(run(code, 'service,replicas,demand\nweb,1,1\n')).rejects.toThrow(message);
  });

  it('does not use up the limit of a round with pods that cannot be evicted', () => {
    const pods = Array.from({ length: 250 }, (_, uid) => ({ uid, nodeName: 'a', shape: {} }));
    const [descheduler] = deschedulersOf({ plugins: [{ plugin: { deschedule: () => pods } }] });
    expect(descheduler.selectPods({}, ({ uid }) => uid >= 120)).toEqual(pods.slice(120, 220));
  });

  it('may have a helper of the same name', async () => {
    const code = '{ deschedule: () => 7, score() { return this.deschedule(); } }';
    expect((await run(code, 'service,replicas,demand\nweb,1,1\n')).metrics.evictions).toBe(0);
  });
});
