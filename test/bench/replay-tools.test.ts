import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { runWhatIf } from '../../bench/scheduling/experiments/what-if.ts';
import { isReplayLog, readJobHistory } from '../../bench/scheduling/replay/job-history.ts';
import { parseModelOptions } from '../../bench/scheduling/replay/model-options.ts';
import type { RunPlan } from '../../bench/scheduling/replay/run.ts';
import { runTask } from '../../bench/scheduling/runs/task.ts';
import { formatJobHistory } from '../../src/cli/output/job-history.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-replay-'));
afterAll(() => rmSync(directory, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

const jobs = write('jobs.csv', 'at,took,cores,pods\n0,100,4,2\n1,50,4,2\n2,10,4,1\n');
const planOf = (policy: string): RunPlan => ({
  trace: { text: `csv:${jobs},submit=at,run=took,cpu=cores,pods=pods`, cluster: '2x4c16g' },
  policy,
  seed: 1,
  withFaults: false,
});

describe('whatif', () => {
  const whatIf = (policy: string, swap: string, atDecision = 3) =>
    runWhatIf(planOf(policy), { atDecision, swap }, () => {});

  it('gives the waiting jobs to another queue policy', async () => {
    const { before, after } = await whatIf('fcfs', 'srtf');
    expect(before.report.jobs[2]?.startMillis).toBe(150_000);
    expect(after.report.jobs[2]?.startMillis).toBe(2000);
    expect(after.report.clairvoyant).toBe(true);
  });

  it("sorts the waiting pods by the new policy's `less`", async () => {
    const less = 'less: (a, b) => a.queuedAtMillis > b.queuedAtMillis';
    const file = write('last-first.js', `export const policy = { score: () => 0, ${less} };`);
    const { after } = await whatIf('kube-default', file);
    expect(after.report.jobs.map(({ startMillis }) => startMillis)).toEqual([0, 110_000, 100_000]);
  });

  it('rejects a change that cannot take effect', async () => {
    await expect(whatIf('best-fit', 'fcfs')).rejects.toThrow('write fcfs+best-fit in place of best-fit');
    await expect(whatIf('fcfs', 'sjf', 6)).rejects.toThrow('the replay has only 5 decisions');
  });
});

it("explains a job, or a gang's pod, from the logs of a replay", async () => {
  await runTask({ plan: planOf('kube-default'), detail: 'metrics', outDirectory: directory });
  const log = join(directory, 'decisions-kube-default-1.jsonl');
  expect([await isReplayLog(log), await isReplayLog(jobs)]).toEqual([true, false]);
  const text = formatJobHistory(await readJobHistory(log, 'default/job-1'));
  expect(text).toContain('at 1 s: waits: only 0 of 2 pods of the group fit');
  expect(text).toContain(
    'at 100 s: starts on node-0-00000 (1 pod), node-0-00001 (1 pod), after waiting 99 s',
  );
  expect(text).toContain('default/job-1-0: node-0-00000, decided at 100 s');
  expect((await readJobHistory(log, 'default/job-1-1')).explanation?.node).toBe('node-0-00001');
  await expect(readJobHistory(log, 'default/job-1-2')).rejects.toThrow('has no decision');
});

it('explains each term of combined scores under a queue policy', async () => {
  const plan = planOf('easy+kube-default+most-allocated(weight=0.1) as mix');
  await runTask({ plan, detail: 'metrics', outDirectory: directory });
  const history = await readJobHistory(join(directory, 'decisions-mix-1.jsonl'), 'default/job-1');
  expect(formatJobHistory(history)).toMatch(
    /decided at 100 s[^]*NodeResourcesFit.* most-allocated\s+node-0-00000 .* 5\.3\s/,
  );
});

describe('the options of the model', () => {
  it('are parsed', () => {
    const speedModel = write('good.yaml', 'gpuSpeed: {A100: 2}\njobs:\n- {labels: {a: b}, rackSlowdown: 3}');
    expect(parseModelOptions({ preemption: 'keep', preemptionOverhead: '1.5', speedModel })).toEqual({
      preemption: { progress: 'keep', overheadMillis: 1500 },
      speedModel: { gpuSpeed: { A100: 2 }, jobs: [{ labels: { a: 'b' }, rackSlowdown: 3 }] },
    });
    expect(() => parseModelOptions({ preemption: 'pause' })).toThrow('expected restart or keep');
    expect(() => parseModelOptions({ preemptionOverhead: -1 })).toThrow(
      'invalid --preemption-overhead "-1": expected seconds, or a duration',
    );
  });

  it.each([
    ['nodeSlowdown: 2\nrackSlowdwn: 3', 'bad.yaml:2: rackSlowdwn: unknown field'],
    ['gpuSpeed:\n  A100: 0', 'bad.yaml:2: gpuSpeed.A100: must be a number'],
    ['jobs:\n- nodeSlowdown: 2', 'bad.yaml:2: jobs[0]: needs labels'],
    ['a: [', 'bad.yaml:1: '],
  ])('reject the speed model %j', (text, message) => {
    expect(() => parseModelOptions({ speedModel: write('bad.yaml', text) })).toThrow(message);
  });
});
