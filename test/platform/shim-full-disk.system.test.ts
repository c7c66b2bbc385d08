import { execFileSync } from 'node:child_process';
import { mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { OsProcesses } from '../../src/platform/os/process/os-processes.ts';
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
