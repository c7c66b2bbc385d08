/**
 * Opens the data that each release has stored with the current build. That build never sees today's date: its clock
 * starts when the fixture was written, or years later, when all its tokens, leases and host certificates have expired.
 */
import { readdirSync, writeFileSync } from 'node:fs';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import type { HostProcess } from '../../sim/test-hosts/host-process.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { withVersion } from '../../src/host/files/directory-format.ts';
import { drydock as program } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { oneOf } from '../thorough.ts';
import { releaseCommits } from '../tools.ts';
import {
  baselineFlags,
  FixtureHost,
  fixtureOf,
  greeting,
  hostName,
  inDefault,
  localClusterFlags,
  password,
  paths,
  readObjects,
  readStore,
  saveStoreSnapshot,
  stepMillisMax,
  type Send,
} from './fixture-host.ts';

const yearMillis = 365 * 24 * 3600 * 1000;
const needs = requires('test-hosts', 'oci', 'compressors', 'faketime');
/** The first two releases have no baselines, and the first six no `drydock local`. */
const releasesWithNamedCluster = new Set(releaseCommits.slice(6));
const releasesWithBaseline = new Set(releaseCommits.slice(2));

/** Returns the words that run the current build with a clock that starts at `millis`. */
function commandAt(millis: number): readonly string[] {
  const seconds = Math.ceil((millis - Date.now()) / 1000);
  return [
    'LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1',
    `FAKETIME=${seconds < 0 ? '' : '+'}${seconds}`,
    'FAKETIME_DONT_FAKE_MONOTONIC=1',
    'NO_FAKE_STAT=1',
    process.execPath,
    program,
  ];
}

describe.each(releaseCommits)(
  'the data of release %s',
  { ...needs, timeout: 3 * stepMillisMax },
  (commit) => {
    let hosts: TestHosts;
    let drydock: FixtureHost;
    let expected;
    let api: Send;
    let server: HostProcess;
    let agent: HostProcess;

    const versionIn = (role, directory) => JSON.parse(drydock.read(`${directory}/${role}.json`)).version;
    const filesWithPassword = () =>
      drydock.shell(`grep -rlF ${btoa(password)} ${paths.server} || [ $? = 1 ]`);

    async function startServer() {
      server = drydock.start('server');
      expect(await drydock.until(server, 'the server', () => readObjects(api))).toEqual(
        expected.cluster.objects,
      );
    }

    /** Waits for the pod's container to start with its image, its Secret and the files in its volumes. */
    function expectPodStart(count: number) {
      return drydock.until(agent, 'the pod', async () =>
        expect(await api(inDefault('pods/stored/log'))).toBe(`${greeting}, ${password}, ${count} ${count}\n`),
      );
    }

    async function startStore(directory: string) {
      const member = drydock.start('etcd', '--data-dir', directory);
      const store = await drydock.connectToStore();
      return { member, store, state: await drydock.until(member, 'the store', () => readStore(store)) };
    }

    beforeAll(async () => {
      hosts = await TestHosts.create([hostName]);
      const unpacker = new FixtureHost(hosts.all[0], []);
      await unpacker.shell(
        `tar --extract --xattrs --numeric-owner -m --directory /var --file ${fixtureOf(commit)}`,
      );
      await unpacker.installTools();
      expected = JSON.parse(unpacker.read(paths.expected));
      drydock = new FixtureHost(hosts.all[0], commandAt(Date.parse(expected.writtenAt)));
      api = await drydock.connectToApi();
    });

    afterAll(() => hosts?.close());

    it('starts a server with its objects, its Secrets and its CA', async () => {
      const key = drydock.read(`${paths.server}/pki/ca.key`);
      await startServer();
      expect(expected.cluster.objects).toMatchObject({
        secrets: [{ data: { password: btoa(password) } }],
        configMaps: [{ data: { city: 'Zürich' } }],
        services: [{ name: 'stored' }],
        claims: [{ name: 'stored' }],
        widgets: [{ spec: { size: 3 } }],
      });
      expect(drydock.read(`${paths.server}/pki/ca.key`)).toBe(key);
      expect(versionIn('server', paths.server)).toBe(withVersion('server', {}).version);
    });

    it('starts an agent as the same node, whose pods have their image, their volumes and their logs', async () => {
      agent = drydock.start('agent');
      await expectPodStart(2);
      expect(await api(inDefault('pods/finished/log'))).toBe(`${greeting}\n`);
      expect(readdirSync(drydock.host.pathOf('/var/log/containers'))).toContainEqual(
        expect.stringMatching(/^stored_default_main-[0-9a-f]{64}\.log$/),
      );
      expect(await readObjects(api)).toEqual(expected.cluster.objects);
      expect(versionIn('agent', paths.agent)).toBe(withVersion('agent', {}).version);
    });

    it('keeps its revocations, and its Secrets are encrypted or can be', async () => {
      const { isEncrypted, hasRevocation } = expected.cluster;
      expect((await drydock.run(['certs', 'revocations'])).includes('kim')).toBe(hasRevocation);
      expect((await filesWithPassword()) === '').toBe(isEncrypted);
      if (!isEncrypted) await drydock.run(['secrets-encrypt', 'enable']);
      expect(JSON.parse(await drydock.run(['secrets-encrypt', 'status', '--json']))).toMatchObject({
        stage: 'complete',
      });
      expect(await filesWithPassword()).toBe('');
      expect(await readObjects(api)).toEqual(expected.cluster.objects);
    });

    if (oneOf(releaseCommits).includes(commit))
      it('runs five years later, and restores its snapshot after a rotation of the CA', async () => {
        await Promise.all([agent.stop(), server.stop()]);
        await drydock.shell('sync');
        await drydock.host.crash();
        await drydock.host.boot();
        drydock = new FixtureHost(drydock.host, commandAt(Date.parse(expected.writtenAt) + 5 * yearMillis));
        await startServer();
        agent = drydock.start('agent', '--token', (await drydock.run(['token', 'create', '--quiet'])).trim());
        await expectPodStart(3);
        await drydock.until(agent, 'the rotation', () => drydock.run(['certs', 'rotate-ca', '--grace', '0']));
        await server.stop();
        await drydock.run(['snapshot', 'restore', paths.snapshot]);
        await startServer();
        await expectPodStart(3);
      });

    it('is restored from its snapshot, on an empty host if that has the keys', async () => {
      await Promise.all([agent.stop(), server.stop()]);
      const { token } = expected.cluster;
      if (token !== undefined) await drydock.shell(`rm -r ${paths.server}`);
      await drydock.run(['snapshot', 'restore', paths.snapshot, ...(token ? ['--token', token] : [])]);
      await startServer();
      await server.stop();
    });

    it('resumes its local cluster', async () => {
      await drydock.run(['init', ...localClusterFlags]);
      const [first, second] = ['server', 'agent'].map((role) =>
        drydock.start(role, '--data-dir', `${paths.localCluster}/${role}-1`),
      );
      const local = await drydock.connectToLocalCluster(paths.localCluster);
      await drydock.until(first, 'the server', () => readObjects(local));
      await drydock.until(second, 'the node', () => local('/api/v1/nodes/agent-1/proxy/pods'));
      expect(await readObjects(local)).toEqual(expected.localCluster);
      await Promise.all([first.stop(), second.stop()]);
    });

    if (releasesWithNamedCluster.has(commit))
      it('resumes its cluster of `drydock local`, whose hosts run in namespaces', async () => {
        await drydock.allowNestedHosts();
        await drydock.run(['local', 'start', '--data-dir', paths.namedCluster]);
        const named = await drydock.connectToLocalCluster(paths.namedCluster);
        expect(await readObjects(named)).toEqual(expected.namedCluster);
        await drydock.run(['local', 'stop', '--data-dir', paths.namedCluster]);
      });

    it('opens as a store of `drydock etcd` with its history, its lease, its users and its members', async () => {
      const { member, store, state } = await startStore(paths.store);
      expect(state).toEqual(expected.store.state);
      expect(state).toMatchObject({
        latest: { count: '31' },
        oldest: { count: '30' },
        isCompacted: true,
        lease: { grantedTTL: '3600', keys: [btoa('leased')] },
        roles: ['reader'],
        permissions: [{ key: btoa('key/1') }],
      });
      expect(await store('/v3/cluster/member/list', {})).toMatchObject({ members: expected.store.members });
      expect(await store('/v3/kv/put', { key: btoa('new') })).toMatchObject({
        header: { revision: String(Number(state.latest.revision) + 1) },
      });
      const written = await readStore(store);
      writeFileSync(drydock.host.pathOf('/var/lib/new.db'), await saveStoreSnapshot(store));
      await member.stop('SIGKILL');
      // Its log now has segments of both builds.
      const again = await startStore(paths.store);
      expect(again.state).toEqual(written);
      await again.member.stop();

      for (const [snapshot, content] of [
        [paths.storeSnapshot, state],
        ['/var/lib/new.db', written],
      ]) {
        await drydock.run(['etcd', 'snapshot', 'restore', snapshot, '--data-dir', `${snapshot}.etcd`]);
        const restored = await startStore(`${snapshot}.etcd`);
        expect(restored.state).toEqual(content);
        await restored.member.stop();
      }
    });

    it('replays its recording', async () => {
      const flags = ['--config', paths.schedulerConfig, '--json'];
      const decisions = drydock.read(paths.recording).match(/"type":"chosen"/g).length;
      expect(decisions).toBeGreaterThanOrEqual(2);
      const report = JSON.parse(await drydock.run(['bench', 'replay-recording', paths.recording, ...flags]));
      expect(report).toMatchObject({ decisions, otherwise: 0, hashNow: report.hash });
    });

    if (releasesWithBaseline.has(commit))
      it('accepts the findings of its baseline', async () => {
        expect(drydock.read(paths.baseline)).toContain('severity: error');
        await drydock.run([...baselineFlags, '--baseline', paths.baseline]);
        if (commit === releaseCommits.at(-1)) await drydock.run(baselineFlags, 1);
      });
  },
);
