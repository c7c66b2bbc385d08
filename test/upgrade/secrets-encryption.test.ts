import { createHash, generateKeyPairSync } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';

import { createApiClient } from '../../src/client/http-api-client.ts';
import { secrets } from '../../src/client/resources.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { runCommand } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { Workspace, type Build } from './builds.ts';
import { filesContaining } from './stored-files.ts';

/** No other test uses the 20 ports from here. */
const basePort = 18_640;
const timeout = 120_000;
const polling = { timeout, interval: 200 };
const namespace = 'default';
const password = btoa('correct horse battery staple');

// The tests are consecutive steps on one cluster.
describe(
  'Secrets in a cluster of the release',
  { ...requires('release', 'etcdctl'), timeout: 3 * timeout },
  () => {
    let workspace: Workspace;
    const path = (...parts: string[]) => join(workspace.directory, ...parts);
    const admin = ['--kubeconfig', 's0/kubeconfig'];
    const command = (...args: string[]) => workspace.run('current', 'secrets-encrypt', ...args, ...admin);
    const status = async () => JSON.parse(await command('status', '--json'));
    const names: string[] = [];
    let token = '';

    const argumentsOf = (i: number) => [
      ...`server --data-dir s${i} --name s${i} --advertise-address 127.0.0.1 --bind-address 127.0.0.1`.split(
        ' ',
      ),
      ...`--port ${basePort + i} --peer-port ${basePort + 10 + i} --etcd-socket s${i}.sock`.split(' '),
      ...(i === 0 ? [] : ['--join', `https://127.0.0.1:${basePort}`, '--token', token]),
    ];

    async function secretsAt(i: number) {
      const platform = createOsPlatform({
        hostname: 'test',
        tls: await loadTlsMaterial(path('s0/pki/admin')),
      });
      const servers = [{ host: '127.0.0.1', port: basePort + i }];
      return createApiClient(platform, { servers, tls: 'mutual', userAgent: 'test' }).resource(secrets);
    }

    async function start(i: number, build: Build) {
      workspace.start(`s${i}`, build, ...argumentsOf(i));
      await vi.waitFor(async () => (await secretsAt(i)).list({ namespace }), polling);
    }

    async function create(i: number, name: string) {
      await (await secretsAt(i)).create({ metadata: { name }, data: { password } }, namespace);
      names.push(name);
    }

    async function expectAllReadable(i: number) {
      const { items } = await (await secretsAt(i)).list({ namespace });
      expect(items.map(({ metadata, data }) => [metadata.name, data])).toEqual(
        names.toSorted().map((name) => [name, { password }]),
      );
    }

    /** Returns the distinct beginnings of the stored Secrets. */
    async function storedPrefixes(i: number) {
      const args = [
        `--endpoints=unix://${path(`s${i}.sock`)}`,
        'get',
        '--prefix',
        '/registry/secrets/',
        '-w',
        'json',
      ];
      const { kvs } = JSON.parse((await runCommand(findTool('etcdctl')!, args, workspace.directory)).stdout);
      return [...new Set(kvs.map(({ value }) => /^(k8s:enc:(?:.+?:){3}|\{)/.exec(atob(value))?.[0]))];
    }

    beforeAll(async () => {
      workspace = new Workspace();
      await start(0, 'released');
      token = await vi.waitFor(
        () => workspace.run('released', 'token', 'create', '--server', '--quiet', ...admin),
        polling,
      );
      token = token.trim();
      for (const i of [1, 2]) await start(i, 'released');
      for (let n = 0; n < 200; n++) await create(n % 3, `old-${n}`);
      await (await secretsAt(0)).delete(names.pop()!, { namespace });
    }, 3 * timeout);

    beforeEach(({ onTestFailed }) => onTestFailed(() => workspace.printLogs()));
    afterAll(() => workspace.close());

    it('stay readable and encrypted through the upgrade', async () => {
      for (const i of [0, 1, 2]) {
        await workspace.stop(`s${i}`);
        await start(i, 'current');
        await create(i, `mixed-${i}`);
      }
      expect(await storedPrefixes(1)).toEqual(['k8s:enc:secretbox:v1:key-1:']);
      expect(filesContaining(workspace.directory, password)).toEqual([]);
      for (const i of [0, 1, 2]) await expectAllReadable(i);
    });

    it('get a new key under writes while a server is down, which then catches up', async () => {
      await workspace.stop('s2');
      const rotating = { isDone: false };
      const rotation = command('rotate-keys').finally(() => (rotating.isDone = true));
      for (let n = 0; !rotating.isDone && n < 500; n++) await create(n % 2, `during-${n}`);
      expect(await rotation).toMatch(/s2 +not purged yet/);
      expect(await storedPrefixes(0)).toEqual(['k8s:enc:secretbox:v1:key-2:']);
      await start(2, 'current');
      await expectAllReadable(2);
      await vi.waitFor(async () => expect(await status()).toMatchObject({ stage: 'complete' }), polling);
      expect(filesContaining(workspace.directory, 'key-1')).toEqual([]);
    });

    it('keep a server without the right key from starting, and its data stays as it was', async () => {
      await workspace.stop('s2');
      const digest = () => {
        const hash = createHash('sha256');
        for (const name of readdirSync(path('s2/etcd'), { recursive: true, encoding: 'utf8' }).toSorted())
          hash.update(statSync(path('s2/etcd', name)).isFile() ? readFileSync(path('s2/etcd', name)) : name);
        return hash.digest('hex');
      };
      const [before, key] = [digest(), path('s2/pki/ca.key')];
      renameSync(key, path('ca.key'));
      await expect(workspace.run('current', ...argumentsOf(2))).rejects.toThrow(
        'encryption keys, is missing',
      );
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      writeFileSync(key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
      await expect(workspace.run('current', ...argumentsOf(2))).rejects.toThrow(
        'is not the key of this cluster',
      );
      expect(digest()).toBe(before);
      renameSync(path('ca.key'), key);
      await start(2, 'current');
      await expectAllReadable(2);
    });

    it('are readable by a server that joins with that release, and after its upgrade', async () => {
      await start(3, 'released');
      await expectAllReadable(3);
      await workspace.stop('s3');
      await start(3, 'current');
      await expectAllReadable(3);
      expect(filesContaining(workspace.directory, password)).toEqual([]);
    });
  },
);
