import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { nodes, pods } from '../../src/client/resources.ts';
import { requires } from '../requirements.ts';
import { succeed } from './host-commands.ts';
import { TestCluster } from './test-cluster.ts';

const patiently = { timeout: 120_000, interval: 250 };
const namespace = 'default';
const snapshot = '/var/lib/backup.db';

/** Runs a pod on a node, and waits until the API reports it as running. */
async function runPod(client, name, nodeName) {
  const containers = [{ name: 'main', image: 'host', command: ['sleep', '1000'] }];
  const spec = { nodeName, terminationGracePeriodSeconds: 1, containers };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec };
  return await vi.waitFor(async () => {
    const applied = await client
      .resource(pods)
      .patch(name, pod, { type: 'apply', fieldManager: 'test', namespace });
    expect(applied.status.phase).toBe('Running');
    return applied;
  }, patiently);
}

async function reinstall(host) {
  await host.crash();
  await host.boot();
  await host.run('rm', ['-rf', '/var/lib/drydock']);
}

// The tests are consecutive steps on one cluster.
describe('servers that are nodes too', { ...requires('test-hosts'), timeout: 600_000 }, () => {
  let hosts, cluster, first, second, third, agent, token;

  const drydock = (host, ...args) => succeed(cluster.run(host, ...args));
  const clientOn = async (host) =>
    cluster.clientAt([{ host: '127.0.0.1', port: await host.forwardPort(6443) }], 10_000);
  async function serve(host, ...flags) {
    await cluster.launchServer(host, ['--agent', ...flags]).ready;
    await cluster.processOf(host).waitForOutput('kubelet started', patiently.timeout);
  }

  /** The only agent cannot end the wait for revocations, because it might be revoked itself. */
  async function endHold(host) {
    const readStatus = async () => (await cluster.run(host, 'status')).stdout;
    await expect
      .poll(readStatus, patiently)
      .toMatch(/only h4 has returned its revocations[^]*--stop-waiting/);
    await drydock(host, 'certs', 'revocations', '--stop-waiting');
  }

  beforeAll(async () => {
    hosts = await TestHosts.create(4);
    [first, second, third, agent] = hosts.all;
    cluster = new TestCluster(first);
    for (const host of [first, second, third]) await serve(host);
    token = cluster.token('server');
  }, 600_000);

  afterAll(() => hosts?.close());

  it('recover from the loss of two of three, which can rejoin only with an empty data directory', async () => {
    const client = await clientOn(second);
    await runPod(client, 'before-recovery', second.name);
    await Promise.all([first, third].map((host) => host.crash({ silently: true })));
    expect((await cluster.run(second, 'status')).stdout).toContain('drydock server recover');
    await cluster.processOf(second).stop();
    const unconfirmed = await cluster.run(second, 'server', 'recover');
    expect(unconfirmed.code).toBe(1);
    expect(unconfirmed.stderr).toMatch(/do not respond, so the cluster may still be running.* --replace/);
    await drydock(second, 'server', 'recover', '--replace');
    await serve(second);
    await runPod(client, 'after-recovery', second.name);

    await Promise.all([first, third].map((host) => host.boot()));
    const returned = await Promise.all([first, third].map((host) => cluster.run(host, 'server')));
    expect(returned.map(({ code }) => code)).toEqual([1, 1]);
    const newToken = await drydock(second, 'token', 'create', '--server', '--quiet');
    await first.run('mv', ['/var/lib/drydock/server', '/var/lib/drydock/server.old']);
    await serve(first, '--join', `https://${second.address}:6443`, '--token', newToken);
    await runPod(client, 'rejoined', first.name);
    expect((await client.resource(nodes).list()).items).toHaveLength(3);
    // The last restore needs a host whose name the snapshot lacks.
    await client.resource(nodes).delete(third.name);
    // A tunnel's error from the outage stays listed until its next attempt.
    await expect
      .poll(() => drydock(first, 'status'), { timeout: 45_000, interval: 2000 })
      .not.toContain('unreachable');
  });

  it('are restored on empty hosts, at the same address and at another, and an agent keeps only the saved pods', async () => {
    await cluster.launchAgent(agent, false, ['--server', first.address, '--token', token]).ready;
    const client = await clientOn(first);
    const listSleepers = () => succeed(agent.run('pgrep', ['-xf', 'sleep 1000']));
    const before = await runPod(client, 'before', agent.name);
    const savedSleepers = await vi.waitFor(listSleepers, patiently);
    await drydock(second, 'snapshot', 'save', snapshot);
    await runPod(client, 'unsaved', agent.name);
    await expect.poll(listSleepers, patiently).not.toBe(savedSleepers);
    const bytes = readFileSync(second.pathOf(snapshot));
    await Promise.all([first, second, third].map(reinstall));
    for (const host of [first, third]) writeFileSync(host.pathOf(snapshot), bytes);

    await drydock(first, 'snapshot', 'restore', snapshot, '--token', token, '--replace');
    await serve(first);
    await endHold(first);
    await serve(second, '--join', `https://${first.address}:6443`, '--token', token);
    await expect.poll(listSleepers, patiently).toBe(savedSleepers);
    for (const { name } of [agent, first, second]) await runPod(client, `on-${name}`, name);
    await Promise.all([first, second].map((host) => host.crash()));

    await drydock(third, 'snapshot', 'restore', snapshot, '--token', token, '--replace');
    await serve(third);
    await cluster.processOf(agent).stop();
    await cluster.launchAgent(agent, false, ['--server', `https://${third.address}:6443`]).ready;
    await endHold(third);
    const thirdClient = await clientOn(third);
    await runPod(thirdClient, 'after', agent.name);

    // The restored store keeps its later writes through a kill.
    await cluster.processOf(third).stop('SIGKILL');
    await cluster.launchServer(third).ready;
    await thirdClient.resource(pods).get('after', namespace);
    const { status } = await thirdClient.resource(pods).get('before', namespace);
    expect(status.containerStatuses).toEqual(before.status.containerStatuses);
  });
});
