import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { adminKubeconfig } from '../../sim/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { probePeer } from '../../src/cluster/backup/peer-probe.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { call } from '../e2e/etcd-tools.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { TestCluster } from './test-cluster.ts';

const data = '/var/lib/drydock';
const [leaked, snapshot] = ['/var/lib/leaked.kubeconfig', '/var/lib/before.db'];
const eventually = (check) => vi.waitFor(check, { timeout: 120_000, interval: 500 });
const tlsOf = (host, path) => loadTlsMaterial(host.pathOf(`${data}/${path}`));

// The tests are consecutive steps on one cluster. h1 and h2 run a server with an agent, and h3 runs an agent.
describe('revocations', { ...requires('test-hosts', 'kubectl'), timeout: 600_000 }, () => {
  let hosts, cluster, h1, h2, h3, api;
  const revoked = [];

  async function drydock(...args) {
    const { stdout, stderr } = await cluster.run(h1, ...args);
    return stdout + stderr;
  }
  const kubectl = (file, line) => h1.start(findTool('kubectl'), ['--kubeconfig', file, ...line.split(' ')]);
  const urlOf = async (host, port, path) => `https://127.0.0.1:${await host.forwardPort(port)}${path}`;
  const request = (url, { cert, key }) => call(url, { tls: { cert, key, rejectUnauthorized: false } });
  const expectStatus = (url, tls, status) =>
    eventually(async () => expect((await request(url, tls)).status).toBe(status));
  const expectConfirmed = (text) =>
    eventually(async () => expect(await drydock('certs', 'revocations')).toContain(`confirmed by ${text}`));
  async function startExec(file) {
    const session = kubectl(file, 'exec sleeper -- tail -f /proc/version');
    await session.waitForOutput('Linux', 60_000);
    return session;
  }

  beforeAll(async () => {
    hosts = await TestHosts.create(3);
    [h1, h2, h3] = hosts.all;
    cluster = new TestCluster(h1);
    await cluster.startServer(h1, ['--agent']);
    await cluster.startServer(h2, ['--agent']);
    await cluster.startAgent(h3);
    api = await urlOf(h1, 6443, '/api');
    for (const host of [h1, h2]) await cluster.processOf(host).waitForOutput('kubelet started', 120_000);
    const pod = `run sleeper --image=host --overrides={"spec":{"nodeName":"${h3.name}"}} --command -- sleep 900`;
    for (const line of [pod, 'wait pod/sleeper --for=condition=Ready'])
      await eventually(async () => expect(await kubectl(adminKubeconfig, line).exited).toBe(0));
    expect(await cluster.run(h1, 'snapshot', 'save', snapshot)).toMatchObject({ code: 0 });
  }, 600_000);

  afterAll(() => hosts?.close());

  it("shut out a leaked kubeconfig and end its sessions, but never the caller's", async () => {
    copyFileSync(h2.pathOf(adminKubeconfig), h1.pathOf(leaked));
    const tls = await tlsOf(h2, 'server/pki/admin');
    const urls = [api, await urlOf(h2, 6443, '/api'), await urlOf(h3, 10_250, '/pods')];
    const peer = { host: '127.0.0.1', port: await h1.forwardPort(2380) };
    const platform = createOsPlatform({ hostname: 'test', tls });
    const sessions = [kubectl(leaked, 'get pods --watch'), await startExec(leaked)];
    await sessions[0].waitForOutput('sleeper', 60_000);
    const log = await createOsPlatform({
      hostname: 'test',
      tls: { ...tls, policy: { unchecked: true } },
    }).network.http.request(
      { host: '127.0.0.1', port: Number(new URL(urls[2]).port) },
      {
        method: 'GET',
        path: '/containerLogs/default/sleeper/sleeper?follow=true',
        headers: {},
        body: new Uint8Array(),
      },
      { tls: 'mutual' },
    );
    const logEnd = log.body[Symbol.asyncIterator]()
      .next()
      .catch((error) => error.name);
    await eventually(async () => expect((await probePeer(platform, peer)).state).toBe('up'));
    expect(await drydock('certs', 'revoke', '--certificate', adminKubeconfig)).toContain(
      'last administrator',
    );

    expect(await drydock('certs', 'revoke', '--certificate', leaked)).toContain('revoked certificate');
    for (const url of urls) await expectStatus(url, tls, 401);
    await eventually(() => expect(sessions.map(({ hasEnded }) => hasEnded)).toEqual([true, true]));
    expect(await logEnd).toBe('NetworkError');
    await expectConfirmed('2 of 2 servers and 3 of 3 nodes');
    expect((await probePeer(platform, peer)).state).not.toBe('up');
    await cluster.processOf(h2).waitForOutput('replaced a revoked certificate', 60_000);
    await expectStatus(api, await tlsOf(h2, 'server/pki/admin'), 200);
    revoked.push(tls);
  });

  it('keep a node from serving, renewing and joining, until it has a new token', async () => {
    const held = [await tlsOf(h3, 'agent/pki'), await tlsOf(h3, 'agent/pki/kube-proxy')];
    const otherProxy = await tlsOf(h2, 'agent/pki/kube-proxy');
    const session = await startExec(adminKubeconfig);
    expect(await drydock('certs', 'revoke', '--node', h3.name)).toContain('deleted the join tokens');
    await eventually(() => expect(session.hasEnded).toBe(true));
    for (const tls of held) await expectStatus(api, tls, 401);
    await expectStatus(api, otherProxy, 200);
    await kubectl(adminKubeconfig, 'logs sleeper').waitForOutput('has been revoked', 60_000);
    expect((await cluster.run(h3, 'certs', 'rotate')).stderr).toContain('has been revoked');
    await cluster.processOf(h3).waitForOutput('join with a new token', 60_000);

    await cluster.processOf(h3).stop();
    expect(await kubectl(adminKubeconfig, `delete node ${h3.name}`).exited).toBe(0);
    expect(await cluster.run(h3, 'uninstall', '--yes')).toMatchObject({ code: 0 });
    await expect(cluster.startAgent(h3)).rejects.toThrow('rejected the token');
    const [token] = /\w{6}\.\w{16}\.\w{64}/.exec(await drydock('token', 'create'));
    await cluster.launchAgent(h3, false, ['--server', h1.address, '--token', token]).ready;
    revoked.push(...held);
  });

  it('include the certificates of a removed server, which can join again', async () => {
    expect(await drydock('server', 'remove', h2.name)).toMatch(
      /revoked its certificates.*kubectl delete node h2.*certs rotate-ca/s,
    );
    expect(await cluster.processOf(h2).exited).toBe(1);
    const paths = ['server/pki', 'server/pki/admin', 'server/pki/kube-scheduler', 'agent/pki'];
    revoked.push(...(await Promise.all(paths.map((path) => tlsOf(h2, path)))));
    expect((await cluster.run(h2, 'certs', 'rotate')).stdout).toContain(
      'renewed, including the administrator',
    );
    for (const tls of [...revoked, await tlsOf(h2, 'server/pki/admin')]) await expectStatus(api, tls, 401);

    rmSync(h2.pathOf(`${data}/server`), { recursive: true });
    const token = (await cluster.run(h1, 'token', 'rotate')).stdout.trim();
    await cluster.startServer(h2, ['--agent', '--join', h1.address, '--token', token]);
    await expectConfirmed('2 of 2 servers and 3 of 3 nodes');
    await eventually(async () =>
      expect((await request(api, await tlsOf(h2, 'agent/pki/kube-proxy'))).status).toBe(200),
    );
  });

  it('survive a recovery, and return from the agents after the restore of an older snapshot', async () => {
    const file = h1.pathOf(`${data}/server/revocations.json`);
    const before = readFileSync(file, 'utf8');
    await cluster.processOf(h2).stop();
    for (const command of [
      ['server', 'recover', '--discard-writes'],
      ['snapshot', 'restore', snapshot],
    ]) {
      await cluster.processOf(h1).stop();
      rmSync(file);
      expect(await cluster.run(h1, ...command)).toMatchObject({ code: 0 });
      await cluster.startServer(h1);
      for (const tls of revoked) await expectStatus(api, tls, 401);
      await eventually(() => expect(readFileSync(file, 'utf8')).toBe(before));
    }
  });

  it('are awaited after a restore on an empty host, until the operator accepts those of the only agent, or no agent is left', async () => {
    const succeed = async (...args) => expect(await cluster.run(h1, ...args)).toMatchObject({ code: 0 });
    const deleteAgent = async () =>
      expect(await kubectl(adminKubeconfig, `delete node ${h3.name}`).exited).toBe(0);
    // The restored Node belongs to the host's first installation.
    await cluster.processOf(h3).stop();
    await deleteAgent();
    await cluster.startAgent(h3, false);
    copyFileSync(h1.pathOf(adminKubeconfig), h1.pathOf(leaked));
    const stolen = await tlsOf(h1, 'server/pki/admin');
    await succeed('certs', 'rotate');
    const valid = await tlsOf(h1, 'server/pki/admin');
    const nodeTls = await tlsOf(h3, 'agent/pki');
    const [token, recent] = [cluster.token('server'), '/var/lib/recent.db'];
    await succeed('snapshot', 'save', recent);
    // The Nodes of the former servers cannot confirm it, so the command's exit code is 1.
    expect(await drydock('certs', 'revoke', '--certificate', leaked)).toContain('revoked certificate');

    async function restoreOnEmptyHost() {
      for (const host of [h1, h3]) await cluster.processOf(host).stop();
      for (const path of ['server', 'agent/pki'])
        rmSync(h1.pathOf(`${data}/${path}`), { recursive: true, force: true });
      await succeed('snapshot', 'restore', recent, '--token', token, '--replace');
      await cluster.startServer(h1);
      await expectStatus(api, await tlsOf(h1, 'server/pki/admin'), 200);
      for (const tls of [stolen, valid, nodeTls]) expect((await request(api, tls)).status).toBe(503);
    }
    await restoreOnEmptyHost();
    const agent = cluster.launchAgent(h3, false);
    await expectStatus(api, stolen, 401);
    expect((await request(api, valid)).status).toBe(503);
    await succeed('certs', 'revocations', '--stop-waiting');
    await agent.ready;
    await expectStatus(api, valid, 200);
    expect((await request(api, stolen)).status).toBe(401);

    await restoreOnEmptyHost();
    await deleteAgent();
    await expectStatus(api, valid, 200);
  });
});
