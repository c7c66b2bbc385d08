import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { UserError } from '../../src/base/user-error.ts';
import { serverTable } from '../../src/cli/settings/server-table.ts';
import {
  explainingMissingData,
  forgetMissingAgent,
  recordSetup,
  rejectMissingData,
  setupRecordPath,
  setupRecordPaths,
} from '../../src/host/setup-record.ts';
import { loadOrPlan, prepareCertificates, savePlan } from '../../src/host/supervisor/cluster-files.ts';

let root;
beforeEach(() => void (root = mkdtempSync(`${tmpdir()}/missing-data-`)));
afterEach(() => rmSync(root, { recursive: true }));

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
