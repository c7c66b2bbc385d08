import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { OsProcesses } from '../../src/platform/os/process/os-processes.ts';
import { finishLog, printLines, rangesOf, resumeLog, scriptIn } from '../kubelet/runtime/logged-output.ts';
import { osWorld } from '../kubelet/worlds.ts';
import { requires } from '../requirements.ts';

it('records the exit code of a program that has filled the disk', requires('namespaces'), async () => {
  const mountPoint = await mkdtemp(join(tmpdir(), 'drydock-full-'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'test', mountPoint]);
  try {
    const program = await new OsProcesses().launch({
      directory: mountPoint,
      command: ['sh', '-c', 'cat /dev/zero >full 2>/dev/null; exit 7'],
      environment: { PATH: process.env['PATH'] ?? '' },
      workingDirectory: mountPoint,
    });
    expect(await program.exited).toMatchObject({ exitCode: 7 });
    program.release();
  } finally {
    execFileSync('umount', ['-l', mountPoint]);
    await rmdir(mountPoint);
  }
});

it('drops the output that a full disk rejects, and continues after it', requires('namespaces'), async () => {
  const { platform, directory, close } = await osWorld();
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'test', directory]);
  onTestFinished(() => (execFileSync('umount', ['-l', directory]), close()));
  const fill = `cat /dev/zero >full 2>/dev/null; ${printLines(2, 20_000)}; sleep 1; rm full; sleep 1`;
  const program = await platform.processes.launch(scriptIn(directory, `echo 1; sleep 1; ${fill}; echo end`));
  await program.exited;
  const log = await resumeLog(platform, directory, program);
  const { stdout } = await finishLog(platform, directory, program, log);
  expect(rangesOf(stdout)).toEqual(['1-1', expect.stringContaining('output was dropped here'), 'end']);
});

it('reports that a full disk has rejected the last output of a program', requires('namespaces'), async () => {
  const { platform, directory, close } = await osWorld();
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'test', directory]);
  onTestFinished(() => (execFileSync('umount', ['-l', directory]), close()));
  const script = 'cat /dev/zero >full 2>/dev/null; echo fatal >&2; exit 1';
  const program = await platform.processes.launch(scriptIn(directory, script));
  await expect.poll(() => existsSync(join(directory, 'stderr.end')), { timeout: 10_000 }).toBe(true);
  await rm(join(directory, 'full'));
  const log = await resumeLog(platform, directory, program);
  const { stderr } = await finishLog(platform, directory, program, log);
  expect(rangesOf(stderr)).toEqual([expect.stringContaining('output was dropped here')]);
});
