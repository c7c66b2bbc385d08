import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { configMaps } from '../../src/client/resources.ts';
import { runManifestLoop } from '../../src/host/server/manifests.ts';
import { serving, version } from '../apiserver/custom-resources/odd-kind.ts';
import { admin } from '../apiserver/harness.ts';

let root, platform, client;

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'drydock-manifests-'));
  const h = await serving(version({}));
  const request = (_, sent) => h.server.handle({ ...sent, remoteHost: '127.0.0.1', identity: admin });
  platform = { ...h.platform, network: { http: { request } } };
  client = createApiClient(platform, { servers: [{ host: 's', port: 1 }], tls: 'mutual', userAgent: 'test' });
});
afterEach(() => rmSync(root, { recursive: true }));

function write(server, value, seconds, more = '') {
  const path = join(root, server, 'app.yaml');
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(
    path,
    `{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {value: ${value}}}${more}`,
  );
  utimesSync(path, seconds, seconds);
  return path;
}

/** Runs a server for one pass, and one more after each step. Returns the value in the cluster and the last failures. */
async function run(hostname, steps = [], selection = {}) {
  const stop = new AbortController();
  let causes;
  const lastingErrors = { replace: (_, failures) => (causes = failures.map(({ cause }) => cause)) };
  const clock = { sleep: async () => (steps.length === 0 ? stop.abort() : steps.shift()()) };
  const own = { ...platform, hostname, clock, lastingErrors };
  await runManifestLoop(own, client, join(root, hostname), stop.signal, selection);
  return [(await client.resource(configMaps).get('app', 'default')).data.value, ...causes];
}

function start(server, ...file) {
  write(server, ...file);
  return run(server);
}

const differsFrom = (server) =>
  expect.stringContaining(`differs from the newer app.yaml that ${server} applied`);

it.each([
  ['the previous file', ['b', 'v1', 10], ['v2', differsFrom('a')]],
  ['a fresh copy of the previous file', ['b', 'v1', 30], ['v2', differsFrom('a')]],
  ['an older file that was never applied', ['b', 'v0', 5], ['v2', differsFrom('a')]],
  ['its own file from a backup', ['a', 'v1', 10], ['v2', differsFrom('a')]],
  ['the same file', ['b', 'v2', 5], ['v2']],
  ['a newer file', ['b', 'v3', 30], ['v3']],
  ['its own file, edited back', ['a', 'v1', 30], ['v1']],
  ['its own file, replaced by one with an early time', ['a', 'v3', 1], ['v3']],
])('starts a server with %s', async (_, file, expected) => {
  await start('b', 'v1', 10);
  await start('a', 'v2', 20);
  expect(await start(...file)).toEqual(expected);
});

it('reports a running server whose file another has replaced, and applies that file once it is touched', async () => {
  write('b', 'v1', 10);
  expect(await run('b', [() => start('a', 'v2', 20)])).toEqual(['v2', differsFrom('a')]);
  expect(await run('b', [() => write('b', 'v1', 11)])).toEqual(['v1']);
  expect(await run('a')).toEqual(['v1', differsFrom('b')]);
});

it('keeps a changed object at a restart, but creates a missing one', async () => {
  await start('a', 'v1', 10);
  const namespace = 'default';
  await client.resource(configMaps).patch('app', { data: { value: 'edited' } }, { type: 'merge', namespace });
  expect(await run('a')).toEqual(['edited']);
  await client.resource(configMaps).delete('app', { namespace });
  expect(await run('a')).toEqual(['v1']);
});

it('reports a HelmChart as unused', async () => {
  const chart = '\n---\n{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: x}}';
  expect(await start('a', 'v1', 10, chart)).toEqual(['v1', expect.stringMatching(/is unused.*helm install/)]);
});

it('stops retrying a failing file once another server has corrected it', async () => {
  const unknown = '\n---\n{apiVersion: v1, kind: Unknown, metadata: {name: x}}';
  expect(await start('a', 'v1', 10, unknown)).toEqual(['v1', expect.stringContaining('unknown kind')]);
  const steps = [() => write('a', 'v2', 20, unknown), () => start('b', 'v3', 30)];
  expect(await run('a', steps)).toEqual(['v3', differsFrom('b')]);
});

it('keeps what a file overrides in an add-on when the add-on is upgraded', async () => {
  write('a', 'own', 10);
  for (const release of ['r1', 'r2'])
    expect(await run('a', [], { addonFiles: [write('shipped', release, 1)] })).toEqual(['own']);
});
