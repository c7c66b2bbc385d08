/** Tests snapshots, restores and the recovery from lost quorum on `drydock server` processes on the loopback. */

import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { stringify } from 'yaml';

import { HostProcess } from '../../sim/test-hosts/host-process.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { configMaps, secrets } from '../../src/client/resources.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { startMinio } from '../host/backup/minio.ts';
import { requires } from '../requirements.ts';
import { freePorts } from './etcd-process.ts';
import { call, runDrydock } from './etcd-tools.ts';
import { drydock } from './live-cluster.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-backup-'));
const kills = [];
afterAll(async () => {
  await Promise.all(kills.map((kill) => kill()));
  rmSync(root, { recursive: true, force: true });
});

const patiently = { timeout: 60_000, interval: 100 };
const namespace = 'default';

/** A server with its own configuration file, as on its own host. */
async function createServer(name, settings = {}) {
  const ports = await freePorts();
  const [directory, file] = [join(root, name), join(root, `${name}.yaml`)];
  const identity = { name, 'advertise-address': '127.0.0.1', 'bind-address': '127.0.0.1' };
  writeFileSync(
    file,
    stringify({
      ...identity,
      'data-dir': directory,
      port: ports.client,
      'peer-port': ports.peer,
      ...settings,
    }),
    { mode: 0o600 },
  );
  const env = { ...process.env, DRYDOCK_CONFIG_FILE: file, KUBECONFIG: '', NO_COLOR: '1' };
  const server = {
    directory,
    port: ports.client,
    url: `https://127.0.0.1:${ports.client}`,
    process: undefined,
    launch(...flags) {
      const child = spawn(process.execPath, [drydock, 'server', ...flags], { env });
      const started = new HostProcess(child);
      server.process = started;
      server.kill = () => (child.kill('SIGKILL'), started.exited);
      kills.push(server.kill);
      return server.process;
    },
    start: (...flags) => server.launch(...flags).waitForOutput('ready to serve client requests', 60_000),
    kill: undefined,
    run: (...args) => runDrydock(args, { cwd: root, env, millisMax: 60_000 }),
    async succeed(...args) {
      const { code, stdout, output } = await server.run(...args);
      expect(code, output).toBe(0);
      return stdout;
    },
    token: () => vi.waitFor(() => readFileSync(join(directory, 'server-token'), 'utf8').trim(), patiently),
  };
  return server;
}

function clientOf(tls, { port }) {
  const options = { servers: [{ host: '127.0.0.1', port }], tls: 'mutual', userAgent: 'test' };
  return createApiClient(createOsPlatform({ hostname: 'test', tls }), options);
}

const create = (client, name) =>
  client.resource(configMaps).create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace } });

describe('a cluster', { timeout: 240_000 }, () => {
  it(
    'is restored from its bucket with the first token, after that was deleted',
    requires('minio'),
    async () => {
      const minio = await startMinio();
      onTestFinished(() => minio.stop());
      const schedule = { 'etcd-snapshot-schedule-cron': '@every 1s', 'etcd-snapshot-retention': 1 };
      const [lost, fresh] = [
        await createServer('lost', { ...minio.settings, ...schedule }),
        await createServer('fresh', minio.settings),
      ];
      await lost.start();
      await lost.process.waitForOutput('The cluster runs', 60_000);
      const token = await lost.token();
      const tls = await loadTlsMaterial(join(lost.directory, 'pki/admin'));
      const secret = await clientOf(tls, lost)
        .resource(secrets)
        .create({
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name: 'kept', namespace },
          data: { a: 'Yg==' },
        });
      const tokenRequest = {
        method: 'POST',
        tls,
        body: { spec: {} },
        headers: { 'content-type': 'application/json' },
      };
      const accountToken = await vi.waitFor(async () => {
        const { text } = await call(
          `${lost.url}/api/v1/namespaces/default/serviceaccounts/default/token`,
          tokenRequest,
        );
        expect(text).toContain('"token"');
        return JSON.parse(text).status.token;
      }, patiently);
      await lost.succeed('token', 'delete', token);
      const [, url] = /^(s3:\S+):/m.exec(await lost.succeed('snapshot', 'save'));
      await lost.process.waitForOutput('deleted an old snapshot location=s3:', 60_000);
      await lost.kill();
      rmSync(lost.directory, { recursive: true });

      expect(await fresh.succeed('snapshot', 'list')).toContain(url);
      const wrong = await fresh.run(
        'snapshot',
        'restore',
        url,
        '--token',
        token.replace(/\.\w{16}\./, '.0123456789abcdef.'),
      );
      expect(wrong).toMatchObject({ code: 1, output: expect.stringContaining('wrong token') });
      expect(readdirSync(root)).not.toContain('fresh');
      await fresh.succeed('snapshot', 'restore', url, '--token', token);
      await fresh.start();
      expect(await clientOf(tls, fresh).resource(secrets).get('kept', namespace)).toEqual(secret);
      const authenticated = (bearer) =>
        vi.waitFor(async () => {
          const options = { tls: { ca: tls.ca }, headers: { authorization: `Bearer ${bearer}` } };
          expect((await call(`${fresh.url}/api`, options)).status).toBe(200);
        }, patiently);
      await authenticated(accountToken);
      // The token lets servers join again.
      await authenticated(token.slice(0, 23));

      const rotated = (await fresh.succeed('token', 'rotate')).trim();
      const file = join(root, 'rotated.db');
      expect(await fresh.succeed('snapshot', 'save', file)).toMatch(
        new RegExp(`tokens: ${rotated.slice(0, 6)}\\.…\n$`),
      );
      expect(await fresh.token()).toBe(rotated);
      await fresh.succeed('etcd', 'snapshot', 'restore', file, '--data-dir', join(root, 'standalone'));
      await fresh.kill();
    },
  );

  it('continues on one server after it has lost the other, which cannot come back', async () => {
    // The snapshot directory of b is a file, so its snapshots fail.
    const failing = { 'etcd-snapshot-schedule-cron': '@every 1s', 'etcd-snapshot-dir': drydock };
    const [a, b] = [await createServer('a'), await createServer('b', failing)];
    await a.start();
    const token = await a.token();
    await b.start('--join', a.url, '--token', token);
    expect(await b.token()).toBe(token);
    const tls = await loadTlsMaterial(join(a.directory, 'pki/admin'));
    const client = clientOf(tls, b);
    expect(await b.run('status')).toMatchObject({
      code: 1,
      output: expect.stringMatching(
        /FAILED +snapshots \(b\): local: a scheduled snapshot failed: .*drydock\.js/,
      ),
    });
    const seen = await create(client, 'kept');
    await b.kill();
    expect((await b.run('server', 'recover')).output).toContain('The cluster has a quorum once b runs too');
    await a.kill();

    await b.launch().waitForOutput('API server is listening', 60_000);
    const status = await b.run('status');
    expect(status.code).toBe(1);
    expect(status.output).toMatch(/quorum is lost: 1 of 2 servers.*drydock server recover/s);
    expect((await b.run('server', 'remove', 'a')).output).toContain('drydock server recover');
    await b.kill();
    expect((await b.run('server', 'recover', '--replace')).output).toContain('is stopped');
    expect(await b.succeed('server', 'recover', '--discard-writes')).toContain('b is now the only server');
    await b.start();
    expect(Number((await create(client, 'later')).metadata.resourceVersion)).toBeGreaterThan(
      Number(seen.metadata.resourceVersion) + 1e6,
    );
    await client.resource(configMaps).get('kept', namespace);
    // Every client must list again, because it may have seen a write that the survivor lacks.
    const watch = await call(
      `${b.url}/api/v1/configmaps?watch=1&resourceVersion=${seen.metadata.resourceVersion}`,
      { tls },
    );
    expect(watch.text).toContain('"code":410');

    const expectObsolete = async (server) => {
      expect(await server.launch().exited).toBe(1);
      expect(server.process.output).toContain('the cluster was restored or recovered on another server');
    };
    await expectObsolete(a);
    await b.kill();
    await expectObsolete(a);
    expect((await a.run('server', 'recover')).output).toContain('is obsolete');
  });
});
