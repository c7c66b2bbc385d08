import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

import { OsDetachedProcess } from '../../src/platform/os/process/detached-process.ts';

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
