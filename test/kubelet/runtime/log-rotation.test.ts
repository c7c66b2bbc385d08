import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

import { LogRotation } from '../../../src/kubelet/runtime/cri/log-rotation.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { OsDisk } from '../../../src/platform/os/disk/os-disk.ts';
import { silent } from '../worlds.ts';

const unavailable = new RuntimeError('Unavailable', 'timed out');

/** Sets up the running containers `a` and `b` with a log limit of 3 bytes. `run` returns the files afterwards. */
const bounds = { fileBytesMax: 3, filesMax: 3 };

function setUp(files: Record<string, string>) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-rotation-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const write = (name: string, text: string) => writeFileSync(join(directory, name), text);
  for (const [name, text] of Object.entries(files)) write(name, text);
  let nowMillis = 0;
  const platform = { disk: new OsDisk(), logger: silent, clock: { monotonicMillis: () => nowMillis } };
  const call = vi.fn(async (_method, { containerId }) => write(`${containerId}.log`, ''));
  const running = () => ['a', 'b'].map((id) => ({ id, logPath: join(directory, `${id}.log`) }));
  const rotation = new LogRotation(platform, { call }, { running, get: () => ({}) }, bounds);
  const run = async () => {
    nowMillis += 10_000;
    await rotation.run();
    return Object.fromEntries(
      readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
    );
  };
  return { rotation, call, write, run };
}

it('undoes a rotation whose reopen fails, continues with the other logs, and retries', async () => {
  const { rotation, call, run } = setUp({ 'a.log': 'aaaa', 'b.log': 'bbbb' });
  call.mockRejectedValueOnce(unavailable);
  expect(await run()).toEqual({ 'a.log': 'aaaa', 'b.log': '', 'b.log.1': 'bbbb' });
  expect(rotation.countOf('a')).toBe(0);
  expect(await run()).toMatchObject({ 'a.log': '', 'a.log.1': 'aaaa' });
  expect(rotation.countOf('a')).toBe(1);
});

it('keeps the new log if only the response was lost', async () => {
  const { rotation, call, write, run } = setUp({ 'a.log': 'aaaa', 'b.log': '' });
  call.mockImplementationOnce(() => (write('a.log', 'new'), Promise.reject(unavailable)));
  expect(await run()).toMatchObject({ 'a.log': 'new', 'a.log.1': 'aaaa' });
  expect(rotation.countOf('a')).toBe(1);
});

it('reopens a log that was deleted, or renamed by an agent that was then killed', async () => {
  const rotated = Array.from({ length: bounds.filesMax }, (_, i) => [`a.log.${i + 1}`, 'old']);
  const { run } = setUp(Object.fromEntries(rotated));
  expect(await run()).toEqual({ 'a.log': '', 'b.log': '', ...Object.fromEntries(rotated.slice(1)) });
});
