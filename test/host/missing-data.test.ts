import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { UserError } from '../../src/base/user-error.ts';
import { serverTable } from '../../src/cli/settings/server-table.ts';
import { DiskProbe } from '../../src/host/disk-probe.ts';
import { isRunning } from '../../src/host/process-record.ts';
import { hostImagePaths } from '../../src/host/runtime/host-image-paths.ts';
import {
  explainingMissingData,
  forgetMissingAgent,
  recordSetup,
  rejectMissingData,
  setupRecordPath,
  setupRecordPaths,
} from '../../src/host/setup-record.ts';
import { loadOrPlan, savePlan } from '../../src/host/supervisor/cluster-files.ts';
import { prepareCertificates } from '../../src/host/supervisor/cluster-certificates.ts';

let root;
beforeEach(() => void (root = mkdtempSync(`${tmpdir()}/missing-data-`)));
afterEach(() => rmSync(root, { recursive: true, maxRetries: 3 }));

const loadServer = (flags = {}) =>
  serverTable.load(
    new Map(
      Object.entries({ 'data-dir': root, ...flags }).map(([name, text]) => [
        name,
        [{ text, directory: '/' }],
      ]),
    ),
  );

it('does not bootstrap a cluster in a recorded directory until its record is removed', async () => {
  recordSetup('server', root, 'h1');
  const record = setupRecordPath('server', root);
  await expect(loadServer()).rejects.toThrow(`its data is missing from ${root}`);
  await expect(loadServer({ 'cluster-init': 'true' })).rejects.toThrow(`remove ${record}`);
  await expect(loadServer({ join: 'https://h2:6443' })).rejects.toThrow('its data is missing');
  expect(setupRecordPaths()).toContain(record);
  rmSync(record);
  expect(await loadServer()).toMatchObject({ dataDir: root });
});

it('lets the cluster decide whether a server may join again', async () => {
  recordSetup('server', root, 'h1');
  expect(await loadServer({ join: 'https://h2:6443', token: 'a-secret-of-enough-length' })).toHaveProperty(
    'join',
  );
  const joining = explainingMissingData('server', root, () => Promise.reject(new UserError('name in use')));
  await expect(joining).rejects.toThrow(/its data is missing.*name in use/);
});

it("keeps the paths of a server's present and earlier settings out of its host's pods", () => {
  const pathsOf = (flags) =>
    serverTable.privatePaths(
      new Map(Object.entries(flags).map(([name, text]) => [name, [{ text, directory: '/usr/local' }]])),
    );
  const { privatePaths } = hostImagePaths('/usr/agent');
  recordSetup(
    'server',
    root,
    'h1',
    pathsOf({ 'etcd-snapshot-dir': 'old', 'resolv-conf': '/etc/resolv.conf' }),
  );
  recordSetup('server', root, 'h1', pathsOf({ 'etcd-snapshot-dir': 'new', 'token-file': '/etc/token' }));
  expect(privatePaths()).toEqual(
    expect.arrayContaining([
      root,
      '/usr/agent',
      '/usr/local/old',
      '/usr/local/new',
      '/etc/token',
      '/etc/drydock',
    ]),
  );
  expect(privatePaths()).not.toContain('/etc/resolv.conf');
  const record = setupRecordPath('server', root);
  writeFileSync(record, '{');
  expect(privatePaths).toThrow(`${record} is corrupt`);
  rmSync(record);
});

it('finds the record of a role in a shared data directory', () => {
  recordSetup('agent', `${root}/agent`, 'h1');
  expect(() => rejectMissingData('agent', root)).toThrow(`missing from ${root}/agent`);
  mkdirSync(`${root}/agent`);
  writeFileSync(`${root}/agent/agent.json`, '{}');
  expect(() => rejectMissingData('agent', `${root}/agent`)).not.toThrow();
});

it('lets the agent of a restored server start again', () => {
  recordSetup('agent', `${root}/agent`, 'h1');
  forgetMissingAgent(`${root}/server`);
  expect(() => rejectMissingData('agent', `${root}/agent`)).not.toThrow();
});

it('replaces no part of a local cluster, but lets its user delete all of it', async () => {
  const options = { servers: '1', agents: '1', basePort: '20000', loopbackBlock: '9' };
  const plan = loadOrPlan(root, options);
  savePlan(root, plan);
  await prepareCertificates(root, plan);
  recordSetup('server', `${root}/server-1`, 'server-1');
  expect(setupRecordPaths()).not.toContain(setupRecordPath('server', `${root}/server-1`));
  rmSync(`${root}/pki/sa.key`);
  await expect(prepareCertificates(root, plan)).rejects.toThrow('signs service account tokens, is missing');
  rmSync(`${root}/server-1`, { recursive: true });
  expect(() => loadOrPlan(root, options)).toThrow('server-1 is missing');
});

it('does not take an empty mount point for a working disk, or write into it', async () => {
  const stop = new AbortController();
  const clock = { sleep: () => sleep(1, !stop.signal.aborted) };
  const probe = new DiskProbe({ clock, logger: { error() {} } }, 'agent', root);
  const problem = () => expect.poll(() => probe.problem, { timeout: 10_000 });
  const running = probe.run(stop.signal);
  try {
    await problem().toContain('its data is missing');
    expect(readdirSync(root)).toEqual([]);
    writeFileSync(`${root}/agent.json`, '{}');
    await problem().toBeUndefined();
  } finally {
    stop.abort();
    await running;
  }
});

it('does not take a later process with the same PID for a killed server', () => {
  expect(isRunning({ pid: process.pid })).toBe(true);
  expect(isRunning({ pid: process.pid, startId: 'earlier' })).toBe(false);
});
