import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';

import { OsDetachedProcess } from '../../src/platform/os/process/detached-process.ts';
import { finishLog, printLines, rangesOf, resumeLog, scriptIn } from '../kubelet/runtime/logged-output.ts';
import { osWorld } from '../kubelet/worlds.ts';

it('notifies a new listener of output that was written before the directory was watched', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-detached-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = { 'stdout.0': 'started\n', 'stdout.end': '', 'stderr.end': '', exit: '0\n' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);

  const program = new OsDetachedProcess(directory, { pid: process.pid, startId: 'of another boot' });
  const listener = vi.fn();
  program.onOutput(listener);
  await program.exited;
  program.release();
  expect(listener).toHaveBeenCalled();
});

async function launch(script) {
  const { platform, directory, close } = await osWorld();
  onTestFinished(close);
  const program = await platform.processes.launch(scriptIn(directory, script));
  const resume = () => resumeLog(platform, directory, program);
  return { directory, program, resume, finish: (log) => finishLog(platform, directory, program, log) };
}

const patiently = { timeout: 120_000 };
const dropped = expect.stringContaining('drydock: output was dropped here');

it('retains many small writes without a reader', patiently, async () => {
  const { program, resume, finish } = await launch('for i in $(seq 60000); do echo $i; done');
  await program.exited;
  expect(rangesOf((await finish(await resume())).stdout)).toEqual(['1-60000']);
});

it.for(['none', 'frozen'])('drops the oldest output if the reader is %s', patiently, async (reader) => {
  const script = `echo 1 >&2; until [ -e go ]; do sleep 0.1; done; ${printLines(1, 12_000)}`;
  const { directory, program, resume, finish } = await launch(script);
  if (reader === 'frozen') program.hold();
  writeFileSync(join(directory, 'go'), '');
  await program.exited;
  await expect.poll(() => existsSync(join(directory, 'stdout.end'))).toBe(true);
  const bytes = readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
  expect(bytes / 2 ** 20).toBeGreaterThanOrEqual(28);
  expect(bytes / 2 ** 20).toBeLessThanOrEqual(64);
  const { stdout, stderr } = await finish(await resume());
  const ranges = rangesOf(stdout);
  expect([ranges[0], ranges.at(-1), stderr]).toEqual([dropped, expect.stringMatching(/-12000$/), '1\n']);
  // The first retained line can lack its beginning.
  expect(ranges.length).toBeLessThanOrEqual(3);
});

it('drops nothing for an attached client that is slower than the shim waits', patiently, async () => {
  const { directory, resume, finish } = await launch(
    `until [ -e go ]; do sleep 0.1; done; ${printLines(1, 10_000)}`,
  );
  const log = await resume();
  let bytes = 0;
  const client = { isBusy: false, output: (_stream, chunk) => (bytes += chunk.length) };
  log.tap.add(Object.assign(client, { isBusy: true }));
  await sleep(200);
  writeFileSync(join(directory, 'go'), '');
  await expect.poll(() => existsSync(join(directory, 'stdout.7')), patiently).toBe(true);
  await sleep(8000);
  log.tap.resume(client);
  expect(rangesOf((await finish(log)).stdout)).toEqual(['1-10000']);
  expect(bytes).toBe(10_000 * 8192);
});
