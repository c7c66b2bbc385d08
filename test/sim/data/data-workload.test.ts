import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { dataLines, dataReportOf } from '../../../sim/checks/data/data-report.ts';
import { countTimeline, dataVerdictOf } from '../../../sim/checks/data/data-verdict.ts';
import { checkRegister } from '../../../sim/checks/data/register-checker.ts';
import { DataWorkload } from '../../../sim/live/data/data-workload.ts';
import { dataEntriesOf } from '../../../sim/scenario/workloads/data-workloads.ts';
import { err, ok } from '../../../src/base/result.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));
const podOf = (name) => ({
  metadata: { name, uid: name, namespace: 'default', labels: { app: 'client' } },
  spec: { nodeName: 'agent-1' },
  status: { phase: 'Running' },
});

/** Runs a workload for 2 s in virtual time. `add` and `read` replace the commands of an application that keeps everything. */
async function run({ add, read, open, pods = () => ['a', 'b'], kind = 'set', readMillis = () => 5 }) {
  const [stored, sent] = [[], new Set()];
  const commands = {
    add: (value, pod) => add?.({ value, pod, stored }) ?? ok(String(stored.push(value))),
    read: (_value, pod) => read?.({ pod, stored }) ?? ok(stored.slice(kind === 'set' ? 0 : -1).join('\n')),
  };
  const workload = new DataWorkload({
    entry: dataEntriesOf({ [kind]: [{ in: { pods: { app: 'client' } }, add: 'add', read: 'read' }] })[0],
    now: Date.now,
    sleep,
    redact: (text) => text.replaceAll('hunter2', 'redacted'),
    listPods: () => pods().map(podOf),
    wasSent: (value) => sent.has(value),
    alone: (one) => one(),
    nextValue: () => [...sent.add(String(1000 + sent.size))].at(-1),
    openShell: ({ metadata }, _container, script) => ({
      stderr: '',
      open: async () => open?.(metadata.name),
      run: (value) =>
        sleep(script === 'read' ? readMillis() : 5).then(() => commands[script](value, metadata.name)),
      close: () => {},
    }),
  });
  const phases = async () => {
    const problem = await workload.prepare(60_000);
    if (problem !== undefined) return { gap: `did not work before the timeline: ${problem}` };
    const [startMillis, running] = [Date.now(), workload.run()];
    await sleep(2000);
    workload.stop();
    await running;
    const timeline = countTimeline(workload.historySince(startMillis), 2000);
    const counts = { ...timeline, ...(await workload.conclude(60_000)) };
    return { gap: undefined, failure: undefined, ...dataVerdictOf(kind, counts), counts, startMillis };
  };
  const [verdict] = await Promise.all([phases(), vi.runAllTimersAsync()]);
  const { lost, unexpected, disagreement } = workload.comparisonSince(0) ?? {};
  return {
    ...workload,
    ...verdict,
    lost: lost?.map(({ value }) => value),
    unexpected,
    disagreement,
    seconds: Date.now() / 1000,
  };
}

const without = (stored, value) => ok(stored.filter((one) => one !== value).join('\n'));

it('passes soon, and ignores headers and older data', async () => {
  const result = await run({
    read: ({ stored }) => ok(['value', '7', ...stored, `(${stored.length} rows)`].join('\r\n')),
  });
  expect(result).toMatchObject({ gap: undefined, lost: [], unexpected: [] });
  expect(result.seconds).toBeLessThan(4);
});

it('reports a loss soon if the reads have later writes', async () => {
  const result = await run({ read: ({ stored }) => without(stored, '1009') });
  expect(result).toMatchObject({ gap: undefined, lost: ['1009'] });
  expect(result.seconds).toBeLessThan(8);
});

it('reports the loss of everything, although a read of an empty set fails', async () => {
  let isWiped = false;
  const { lost, history } = await run({
    read: ({ stored }) => {
      if (Date.now() > 1000 && !isWiped) [isWiped, stored.length] = [true, 0];
      return stored.length === 0 ? err('exited with 1') : undefined;
    },
  });
  expect(lost).toHaveLength(history.findIndex(({ type }) => type === 'read'));
});

it('waits for a replica that lags', async () => {
  const result = await run({
    read: ({ stored }) => ok(stored.slice(0, Date.now() < 40_000 ? 5 : undefined).join('\n')),
  });
  expect(result).toMatchObject({ gap: undefined, lost: [] });
});

it('reports a replica that never catches up, although another has everything', async () => {
  const result = await run({ read: ({ pod, stored }) => without(stored, pod === 'b' && '1009') });
  expect(result).toMatchObject({ gap: undefined, lost: ['1009'] });
  expect(result.seconds).toBeGreaterThan(60);
});

it('does not pass on the one complete read of an old primary', async () => {
  let reads = 0;
  const result = await run({
    pods: () => ['a'],
    read: ({ stored }) => without(stored, ++reads > 2 && '1009'),
  });
  expect(result.lost).toEqual(['1009']);
});

it('reports a value that was never sent, without a Secret', async () => {
  const result = await run({
    read: ({ stored }) => ok([...stored, Date.now() > 1000 ? 'hunter2' : ''].join('\n')),
  });
  expect(result.unexpected).toEqual(['redacted']);
});

it('moves to a pod that replaces another', async () => {
  const { history, lost } = await run({ pods: () => [Date.now() < 1000 ? 'a' : 'b'] });
  expect(lost).toEqual([]);
  expect(history.filter(({ invokedMillis }) => invokedMillis > 1300).map(({ pod }) => pod)).not.toContain(
    'default/a',
  );
  expect(history.filter(({ pod, type }) => pod === 'default/b' && type === 'write').length).toBeGreaterThan(
    5,
  );
});

it.each([
  [{ read: ({ stored }) => ok(JSON.stringify(stored)) }, /did not work .* `read` in .* printed `\["1000"/],
  [{ add: () => err('exited with 1: hunter2') }, /did not work .* `add` in .* exited with 1: redacted$/],
  [{ pods: () => [] }, /no running pod matches/],
  [
    { add: ({ pod }) => (pod === 'b' ? err('refused') : undefined) },
    /^a client had no acknowledged write in the whole run: `add` in default\/b refused$/,
  ],
  [
    { read: () => (Date.now() > 1000 ? err('timed out') : undefined) },
    /^it had no final read in default\/a, default\/b: `read` in .* timed out$/,
  ],
  [
    { add: ({ stored }) => (stored.length > 0 && Date.now() < 2500 ? err('timed out') : undefined) },
    /^no write was acknowledged during the timeline: a write in .* timed out$/,
  ],
  [
    { read: ({ pod }) => (pod === 'b' ? err('timed out') : undefined) },
    /^it had no final read in default\/b: `read` in default\/b timed out$/,
  ],
  [
    { kind: 'register', read: ({ pod }) => (pod === 'b' ? err('timed out') : undefined) },
    /^it had no final read in default\/b:/,
  ],
  [
    { kind: 'register', read: () => (Date.now() > 10 && Date.now() < 2500 ? err('timed out') : undefined) },
    /^no read succeeded during the timeline/,
  ],
  [
    { open: (pod) => (pod === 'b' ? 'did not start' : undefined) },
    /did not work .* in default\/b did not start$/,
  ],
  [{ pods: () => Array.from({ length: 33 }, (_, i) => `p${i}`) }, /selects more than 32 pods/],
])('has a gap and no loss if its commands do not work (%#)', async (application, gap) => {
  const result = await run(application);
  expect(result.gap).toMatch(gap);
  expect(result.lost ?? []).toEqual([]);
});

it('starts only when the shells of all pods run', async () => {
  const result = await run({
    open: (pod) => (pod === 'b' && Date.now() < 18_000 ? 'did not start' : undefined),
  });
  expect(result).toMatchObject({ gap: undefined, counts: { podsRead: 2, podsUnread: [] } });
  expect(result.startMillis).toBeGreaterThan(18_000);
});

it('reports the final writes as such', async () => {
  const observed = { ...(await run({})).counts, recoveryMillis: 1000 };
  expect(dataLines(dataReportOf('set', [], [], { observed })).at(-1)).toBe(
    '  after the recovery from 1.0 s: 2 final writes acknowledged, and 2 of 2 client pods read',
  );
});

it('fails if no write is acknowledged after the recovery', async () => {
  const result = await run({ add: () => (Date.now() > 1900 ? err('exited with 1') : undefined) });
  expect(result.failure).toMatch(/^no write was acknowledged after the recovery: `add` in .* exited with 1$/);
});

it('does not pass on a replica that has all but the writes after the recovery', async () => {
  let copy;
  const { lost } = await run({
    add: ({ stored }) => void (Date.now() > 2000 && (copy ??= [...stored])),
    read: () => copy && ok(copy.join('\n')),
  });
  expect(lost).toHaveLength(2);
});

it('reads in one pod at a time, so that a queue can put its messages back', async () => {
  let readers = 0;
  const result = await run({
    readMillis: () => (readers++, 500),
    read: ({ stored }) => (readers-- > 1 ? ok(stored.slice(0, 9).join('\n')) : undefined),
  });
  expect(result).toMatchObject({ gap: undefined, lost: [] });
});

it('does not pass on a lucky series of reads from the intact replica, and says that reads disagree', async () => {
  let reads = 0;
  const result = await run({
    pods: () => ['a'],
    read: ({ stored }) => without(stored, ++reads % 6 === 0 && '1009'),
  });
  expect(result).toMatchObject({ lost: ['1009'], disagreement: { missingFromAll: 0 } });
});

it('reads a register that has returned empty before it overwrites it', async () => {
  let isDown = false;
  const command = ({ stored }) => {
    if (Date.now() > 1000 && Date.now() < 1500) [isDown, stored.length] = [true, 0];
    else isDown = false;
    return isDown ? err('refused') : undefined;
  };
  const { history } = await run({ kind: 'register', add: command, read: command, readMillis: () => 20 });
  expect(checkRegister(history).type).toBe('not-linearizable');
});

it('ends slow reads at the time limit if none had damage', async () => {
  const result = await run({ readMillis: () => (Date.now() > 1000 ? 25_000 : 5) });
  expect(result).toMatchObject({ gap: undefined, lost: [] });
  expect(result.seconds).toBeLessThan(110);
});

it('gives up at once if the program does not exist', async () => {
  expect((await run({ add: () => err('exited with 127: not found') })).seconds).toBeLessThan(1);
});
