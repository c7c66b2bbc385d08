import { expect, it } from 'vitest';

import { ManagedProcess } from '../../src/host/managed-process.ts';

it('reports a program that does not start', async () => {
  const child = new ManagedProcess(['/absent/program'], {});
  await child.stop(0);
  expect([child.pid, child.exitStatus]).toEqual([0, expect.stringContaining('ENOENT')]);
});

it('kills a process that ignores SIGTERM', async () => {
  const code = "process.on('SIGTERM', () => {}); console.log('ready'); setTimeout(() => {}, 30_000)";
  const line = Promise.withResolvers<string>();
  const child = new ManagedProcess([process.execPath, '-e', code], { onLine: line.resolve });
  expect(await line.promise).toBe('ready');
  await child.stop(10);
  expect(child.exitStatus).toBe(process.platform === 'win32' ? 'SIGTERM' : 'SIGKILL');
});
