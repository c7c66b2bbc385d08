import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';

import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { configMaps, pods } from '../../src/client/resources.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import { call } from '../e2e/etcd-tools.ts';
import { Writer } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { Workspace, type Build } from './builds.ts';
import { expectReleasedFields } from './json-fields.ts';
import { withVersion } from '../../src/host/files/directory-format.ts';
import { findQuorumRisk } from '../../src/host/admin/quorum-check.ts';

const servers = ['server-1', 'server-2', 'server-3'];
const agent = 'agent-1';
const namespace = 'default';
/** A bound for one step on a busy machine, not an expected duration. */
const timeout = 90_000;
const polling = { timeout, interval: 200 };

/** No other file may use the 30 ports from here, or this loopback block. */
const [basePort, loopbackBlock] = [17_840, 65];

// The tests are consecutive steps on one cluster.
describe('a cluster of the last release', { ...requires('release'), timeout: 3 * timeout }, () => {
  let workspace: Workspace;
  /** Fails over among all servers. */
  let client: ApiClient;
  /** One client for each server. */
  let serverClients: ApiClient[];
  /** The kube-proxy certificate that the release issued. */
  let releasedProxy;

  const start = (name: string, build: Build) =>
    workspace.start(name, build, name === agent ? 'agent' : 'server', '--data-dir', `cluster/${name}`);
  const waitUntilServing = (index: number) =>
    vi.waitFor(() => serverClients[index].resource(pods).list({ namespace }), polling);
  const listConfigMaps = async (from: ApiClient) =>
    (await from.resource(configMaps).list({ namespace })).items;

  const quorumRiskOf = (name: string) =>
    findQuorumRisk(name, join(workspace.directory, 'cluster/kubeconfig'));
  const certs = (...args: string[]) =>
    workspace.run('current', 'certs', ...args, '--kubeconfig', 'cluster/kubeconfig');

  /** Creates a pod and returns its container's status once it runs. */
  async function runPod(name: string, schedulerName = 'default-scheduler') {
    // The container exits by itself even if this process is killed before it can delete the pod.
    const containers = [{ name: 'main', image: 'host', command: ['sleep', '900'] }];
    const spec = { schedulerName, terminationGracePeriodSeconds: 1, containers };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec };
    const options = { type: 'apply', fieldManager: 'test', namespace } as const;
    await vi.waitFor(() => client.resource(pods).patch(name, pod, options), polling);
    return await vi.waitFor(async () => {
      const status = await readContainerStatus(name);
      expect(status).toMatchObject({ ready: true });
      return status;
    }, polling);
  }

  async function readContainerStatus(name: string) {
    return (await client.resource(pods).get(name, namespace)).status?.containerStatuses?.[0];
  }

  beforeAll(async () => {
    workspace = new Workspace();
    const addresses = ['--base-port', `${basePort}`, '--loopback-block', `${loopbackBlock}`];
    await workspace.run('released', 'init', '--data-dir', 'cluster', '--agents', '1', ...addresses);
    for (const name of [...servers, agent]) start(name, 'released');
    const tls = await loadTlsMaterial(join(workspace.directory, 'cluster/pki/admin'));
    releasedProxy = await loadTlsMaterial(join(workspace.directory, 'cluster', agent, 'pki/kube-proxy'));
    const platform = createOsPlatform({ hostname: 'upgrade', tls });
    const connect = (endpoints: typeof all) =>
      createApiClient(platform, {
        servers: endpoints,
        tls: 'mutual',
        userAgent: 'upgrade',
        requestTimeoutMillis: 10_000,
      });
    const all = servers.map((_, index) => ({ host: '127.0.0.1', port: basePort + index }));
    client = connect(all);
    serverClients = all.map((endpoint) => connect([endpoint]));
    for (const index of servers.keys()) await waitUntilServing(index);
  }, 2 * timeout);

  beforeEach(({ onTestFailed }) => onTestFailed(() => workspace.printLogs()));

  afterAll(async () => {
    try {
      // Pods outlive their agent, so they are deleted while it still runs.
      const listPods = async () => (await client.resource(pods).list({ namespace })).items;
      for (const { metadata } of await listPods())
        await client.resource(pods).delete(metadata.name, { namespace });
      await vi.waitFor(async () => expect(await listPods()).toEqual([]), polling);
    } finally {
      await workspace.close();
    }
  }, 2 * timeout);

  it('is upgraded one server at a time under writes, and loses no acknowledged write', async () => {
    await runPod('before');
    await vi.waitFor(() => certs('revoke', '--user', 'kim'), polling);
    const writer = new Writer(client, 'write');
    try {
      await writer.progress(20, timeout);
      for (const [index, name] of servers.entries()) {
        await vi.waitFor(async () => expect(await quorumRiskOf(name)).toBeUndefined(), polling);
        expect(await workspace.stop(name)).toBe(0);
        // From the second server on, the remaining quorum needs an upgraded member to work with a released one.
        await writer.progress(20, timeout);
        // The kubeconfig names only the first server.
        if (index === 1) expect(await quorumRiskOf(servers[0])).toContain(`${name} does not respond`);
        start(name, 'current');
        await waitUntilServing(index);
        await writer.progress(20, timeout);
      }
    } finally {
      await writer.stop();
    }
    const stored = await listConfigMaps(client);
    expect(stored.map(({ metadata }) => metadata.name)).toEqual(expect.arrayContaining(writer.acknowledged));
    for (const serverClient of serverClients) expect(await listConfigMaps(serverClient)).toEqual(stored);
  });

  it('runs pods on the released agent, which is then upgraded without restarting them', async () => {
    const { containerID, state } = (await runPod('on-released-agent'))!;
    await vi.waitFor(async () => expect(await certs('revocations')).toContain('kim'), polling);
    expect(await workspace.stop(agent)).toBe(0);
    start(agent, 'current');
    await runPod('on-current-agent');
    expect(await readContainerStatus('on-released-agent')).toMatchObject({
      containerID,
      state,
      restartCount: 0,
    });
    expect(await readContainerStatus('before')).toMatchObject({ ready: true, restartCount: 0 });
  });

  it('revokes a node, but not the proxy certificates of the others', async () => {
    const proxy = join(workspace.directory, 'cluster', agent, 'pki/kube-proxy');
    const statusWith = async (tls) => (await call(`https://127.0.0.1:${basePort + 2}/api`, { tls })).status;
    expect(await statusWith(releasedProxy)).toBe(200);
    await vi.waitFor(
      async () =>
        expect(await certs('revoke', '--node', 'lost')).toContain('3 of 3 servers and 1 of 1 nodes'),
      polling,
    );
    expect(await statusWith(releasedProxy)).toBe(200);
    await vi.waitFor(async () => expect(await statusWith(await loadTlsMaterial(proxy))).toBe(200), polling);
  });

  it.each(['status --data-dir cluster', 'explain pod before --kubeconfig cluster/kubeconfig'])(
    'is described by `%s` with the JSON fields of the release',
    (command) => expectReleasedFields(workspace, ...command.split(' ')),
  );

  it('yields a recording of the released scheduler that the current build replays identically', async () => {
    const config = {
      apiVersion: 'kubescheduler.config.k8s.io/v1',
      kind: 'KubeSchedulerConfiguration',
      profiles: [{ schedulerName: 'recorded' }],
    };
    writeFileSync(join(workspace.directory, 'scheduler.json'), JSON.stringify(config));
    const flags = ['--kubeconfig=cluster/kubeconfig', '--secure-port=0', '--leader-elect=false'];
    workspace.start(
      'scheduler',
      'released',
      'scheduler',
      ...flags,
      '--config=scheduler.json',
      '--recording=recording',
    );
    await Promise.all(['recorded-1', 'recorded-2'].map((name) => runPod(name, 'recorded')));
    await workspace.stop('scheduler');
    const replay = ['bench', 'replay-recording', 'recording', '--config=scheduler.json', '--json'];
    const report = JSON.parse(await workspace.run('current', ...replay));
    expect(report).toMatchObject({ decisions: 2, otherwise: 0, hashNow: report.hash });
  });

  it('has directories of the current versions', () => {
    for (const name of [...servers, agent]) {
      const role = name === agent ? 'agent' : 'server';
      const text = readFileSync(join(workspace.directory, 'cluster', name, `${role}.json`), 'utf8');
      expect(JSON.parse(text)).toMatchObject(withVersion(role, {}));
    }
  });

  it('is downgraded one host at a time, and still runs pods', async () => {
    for (const [index, name] of [...servers, agent].entries()) {
      expect(await workspace.stop(name)).toBe(0);
      start(name, 'released');
      if (name !== agent) await waitUntilServing(index);
    }
    await runPod('downgraded');
    expect(await readContainerStatus('before')).toMatchObject({ ready: true, restartCount: 0 });
  });
});
