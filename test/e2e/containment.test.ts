import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';

import { expect, it, onTestFinished, vi } from 'vitest';

import { scriptPath } from '../../src/host/program.ts';
import { inlineNodeCommand } from '../../src/platform/os/process/signals.ts';
import { ApiServerProcess } from './apiserver-process.ts';
import { EtcdProcess } from './etcd-process.ts';

/** Makes child processes contain exceptions as in production, and reject a promise on SIGUSR2. */
function injectRejections() {
  const script = `process.on('SIGUSR2', () => Promise.reject(new TypeError('injected')))`;
  vi.stubEnv('DRYDOCK_FAIL_ON_EXCEPTION', '');
  vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(script)}`);
  onTestFinished(() => vi.unstubAllEnvs());
}

async function startEtcd() {
  const etcd = await EtcdProcess.start({ flavour: 'drydock' });
  onTestFinished(() => etcd.close());
  return etcd;
}

it('stops drydock etcd on SIGTERM although its data directory was removed', async () => {
  const etcd = await startEtcd();
  rmSync(etcd.dataDirectory, { recursive: true });
  await etcd.stop('SIGTERM');
  expect(etcd.exitCode).toBe(1);
  expect(etcd.output).toContain(etcd.dataDirectory);
});

const ignoredByEtcd = 'USR1 USR2 PIPE ALRM VTALRM PROF IO PWR XCPU XFSZ'
  .split(' ')
  .map((name) => `SIG${name}`);

it('keeps drydock etcd serving, without a debugger, after the signals that etcd ignores', async () => {
  const etcd = await startEtcd();
  for (const signal of ignoredByEtcd) {
    process.kill(etcd.pid, signal);
    expect((await fetch(`${etcd.clientUrl}/health`)).status, signal).toBe(200);
  }
  await etcd.stop('SIGTERM');
  expect([etcd.exitCode, etcd.output]).toEqual([0, expect.not.stringContaining('Debugger')]);
});

it('lets a helper process ignore those signals, but not the programs that it starts', async () => {
  const [node, ...words] = inlineNodeCommand(`
    for (const signal of ${JSON.stringify(ignoredByEtcd)}) process.kill(process.pid, signal);
    require('node:child_process').spawn('grep', ['^Sig[BI]', '/proc/self/status'], { stdio: 'inherit' });`);
  expect(execFileSync(node, words, { encoding: 'utf8' })).toMatch(/^SigBlk:\s0+\nSigIgn:\s0+\n$/);
});

it('closes a debugger that a signal has opened before drydock was loaded', async () => {
  const early = `process.kill(process.pid, 'SIGUSR1');
    const { url } = await import('node:inspector');
    while (url() === undefined) await new Promise((resolve) => setTimeout(resolve, 5));
    process.on('exit', () => console.error('debugger:', url()));`;
  const flags = ['--debug-port=0', `--import=data:text/javascript,${encodeURIComponent(early)}`];
  const child = spawn(process.execPath, [...flags, scriptPath('drydock'), 'sim', 'list']);
  child.stdout.resume();
  const [output] = await Promise.all([child.stderr.setEncoding('utf8').toArray(), once(child, 'exit')]);
  expect(output.join('')).toMatch(/Debugger listening.*debugger: undefined/s);
});

it('stops drydock etcd after an unhandled rejection', async () => {
  injectRejections();
  const etcd = await startEtcd();
  expect(await (await fetch(`${etcd.clientUrl}/metrics`)).text()).toContain(
    'drydock_contained_exceptions_total',
  );
  process.kill(etcd.pid, 'SIGUSR2');
  await vi.waitFor(() => expect(etcd.exitCode).toBe(1), { timeout: 20_000 });
});

it('keeps drydock apiserver serving after an unhandled rejection and a body that is too large', async () => {
  injectRejections();
  const api = await ApiServerProcess.start();
  onTestFinished(() => api.close());
  process.kill(api.pid, 'SIGUSR2');
  await vi.waitFor(() => expect(api.output).toContain('TypeError: injected'), { timeout: 20_000 });
  const large = await api.request('POST', '/api/v1/namespaces/default/configmaps', {
    data: { a: 'x'.repeat(4 << 20) },
  });
  expect(large.body).toMatchObject({ kind: 'Status', code: 413, reason: 'RequestEntityTooLarge' });
  const metrics = await api.request('GET', '/metrics');
  expect(metrics.body.message).toContain('drydock_contained_exceptions_total{site="background-task"} 1');
}, 120_000);
