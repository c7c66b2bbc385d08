import { afterEach, beforeEach, expect, it, vi } from 'vitest';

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

/** Runs a set for 2 s in virtual time. `add` and `read` replace the commands of an application that keeps everything. */
async function run({ add, read, pods = () => ['a', 'b'] }) {
  const [stored, sent] = [[], new Set()];
  const commands = {
    add: (value, pod) => add?.({ value, pod, stored }) ?? ok(String(stored.push(value))),
    read: (_value, pod) => read?.({ pod, stored }) ?? ok(stored.join('\n')),
  };
  const workload = new DataWorkload({
    entry: dataEntriesOf({ set: [{ in: { pods: { app: 'client' } }, add: 'add', read: 'read' }] })[0],
    now: Date.now,
    sleep,
    redact: (text) => text.replaceAll('hunter2', 'redacted'),
    listPods: () => pods().map(podOf),
    wasSent: (value) => sent.has(value),
    nextValue: () => [...sent.add(String(1000 + sent.size))].at(-1),
    openShell: ({ metadata }, _container, script) => ({
      open: async () => undefined,
      run: (value) => sleep(5).then(() => commands[script](value, metadata.name)),
      close: () => {},
    }),
  });
  const phases = async () => {
    if (!(await workload.prepare(60_000))) return;
    const [startMillis, running] = [Date.now(), workload.run()];
    await sleep(2000);
    workload.stop();
    await running;
    await workload.readFinally(60_000, startMillis);
  };
  await Promise.all([phases(), vi.runAllTimersAsync()]);
  const { lost, unexpected } = workload.comparisonSince(0) ?? {};
  return { ...workload, lost: lost?.map(({ value }) => value), unexpected, seconds: Date.now() / 1000 };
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
    { read: () => (Date.now() > 1000 ? err('timed out') : undefined) },
    /^it had no final read: `read` in .* timed out$/,
  ],
  [
    { add: ({ stored }) => (stored.length > 0 ? err('timed out') : undefined) },
    /^no write was acknowledged during/,
  ],
])('has a gap and no loss if its commands do not work (%#)', async (application, gap) => {
  const result = await run(application);
  expect(result.gap).toMatch(gap);
  expect(result.lost ?? []).toEqual([]);
});

it('gives up at once if the program does not exist', async () => {
  expect((await run({ add: () => err('exited with 127: not found') })).seconds).toBeLessThan(1);
});
