import { execFileSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { localContextOf } from '../../src/host/files/kubeconfig.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import * as resources from '../../src/client/resources.ts';
import { drydock, eventually, LiveCluster, type Summary } from './live-cluster.ts';
import { testWebSockets } from './websockets.ts';

/** Runs `drydock up` with real processes, and kills its leader and an agent. */
describe('drydock up', () => {
  const cluster = new LiveCluster();
  let summary: Summary;
  let client: ApiClient;

  beforeAll(async () => {
    expect(existsSync(drydock), 'run `npm run build` first').toBe(true);
    summary = await cluster.start();
    client = await cluster.client();
  });

  afterAll(() => cluster.close());

  const pods = async (): Promise<readonly Pod[]> =>
    (await client.resource(resources.pods).list()).items.filter(
      (pod) => pod.metadata.deletionTimestamp === undefined,
    );
  const isReady = (pod: Pod): boolean =>
    (pod.status?.conditions ?? []).some(({ type, status }) => type === 'Ready' && status === 'True');

  it('runs three pods on two nodes, and writes a kubeconfig that only its owner can read', async () => {
    expect(summary.pods).toHaveLength(3);
    expect(new Set(summary.pods.map((pod) => pod.node)).size).toBe(2);
    expect(statSync(summary.kubeconfig).mode & 0o777).toBe(0o600);
    expect(statSync(join(cluster.dataDirectory, 'pki/ca.key')).mode & 0o777).toBe(0o600);
  });

  it('shows each server to a client that has only the kubeconfig', async () => {
    const { stdout } = await cluster.run(
      'status',
      '--kubeconfig',
      summary.kubeconfig,
      '--context',
      `${localContextOf(cluster.dataDirectory)}-server-2`,
      '--json',
    );
    const { servers, work } = JSON.parse(stdout);
    expect(new Set(servers.map(({ address }) => address)).size).toBe(3);
    expect(work.nodeCount).toBe(2);
  });

  describe('WebSockets', () => testWebSockets(() => summary.kubeconfig));

  it('passes check --cluster, which also cleans up after a killed run', { timeout: 120_000 }, async () => {
    const metadata = { name: 'drydock-check-killed', labels: { 'drydock.dev/check': 'true' } };
    await client.resource(resources.namespaces).create({ apiVersion: 'v1', kind: 'Namespace', metadata });
    const { code, stdout } = await cluster.run('check', '--cluster', '--kubeconfig', summary.kubeconfig);
    expect(code, stdout).toBe(0);
    for (const what of ['pod', 'logs', 'traffic', 'Service'])
      expect(stdout).toMatch(new RegExp(`^ok +${what}: .* on agent-1 and agent-2$`, 'm'));
    const labelSelector = 'drydock.dev/check';
    expect((await client.resource(resources.namespaces).list({ labelSelector })).items).toEqual([]);
    expect((await client.resource(resources.persistentVolumes).list()).items).toEqual([]);
    // The pods that removed the volumes are collected after them.
    await expect.poll(pods, { timeout: 30_000 }).toHaveLength(3);
  });

  it('rejects a second start on the same ports, and names the port and the remedy', async () => {
    const { code, stderr } = await cluster.run('up', '--once', '--base-port', '17440', '--data-dir', 'other');
    expect(code).toBe(1);
    expect(stderr).toMatch(/127\.0\.0\.1:17440 is in use: .*--base-port/);
  });

  it('resumes writes within 3 s after the leader is killed, and loses no acknowledged write or pod', async () => {
    const before = await pods();
    const acknowledged: string[] = [];
    const gaps: number[] = [];
    let lastAck = performance.now();
    const written = new AbortController();
    const writer = (async () => {
      for (let i = 0; !written.signal.aborted; i++) {
        const name = `write-${i}`;
        try {
          await client
            .resource(resources.configMaps)
            .create(
              { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { i: `${i}` } },
              'default',
            );
          acknowledged.push(name);
          gaps.push(performance.now() - lastAck);
          lastAck = performance.now();
        } catch {
          // The outcome is unknown, so the next write uses another name.
        }
      }
    })();
    await eventually('writes', 5000, () => acknowledged.length > 20);
    const { stdout } = await cluster.run('status', '--data-dir', cluster.dataDirectory, '--leader-pid');
    const leaderPid = Number(stdout);
    expect(leaderPid).toBeGreaterThan(1);
    const writesBefore = acknowledged.length;
    process.kill(leaderPid, 'SIGKILL');
    await eventually(
      'writes after the leader was killed',
      10_000,
      () => acknowledged.length > writesBefore + 40,
    );
    written.abort();
    await writer;
    console.log(`longest gap between acknowledged writes: ${Math.round(Math.max(...gaps))} ms`);
    expect(Math.max(...gaps)).toBeLessThan(3000);
    const { items } = await client.resource(resources.configMaps).list({ namespace: 'default' });
    const found = new Set(items.map((item) => item.metadata.name));
    expect(acknowledged.filter((name) => !found.has(name))).toEqual([]);
    const after = await pods();
    expect(after.map((pod) => pod.metadata.uid).toSorted()).toEqual(
      before.map((pod) => pod.metadata.uid).toSorted(),
    );
    expect(
      after.flatMap((pod) => pod.status?.containerStatuses ?? []).map((one) => one.restartCount),
    ).toEqual([0, 0, 0]);
  });

  it('lets the killed server rejoin when it is started manually', async () => {
    const status = async (): Promise<readonly { name: string; revision?: number }[]> => {
      const { stdout } = await cluster.run('status', '--data-dir', cluster.dataDirectory, '--json');
      return (JSON.parse(stdout) as { servers: { name: string; revision?: number }[] }).servers;
    };
    const dead = (await status()).find(({ revision }) => revision === undefined)!;
    const server = cluster.background('server', '--data-dir', join(cluster.dataDirectory, dead.name));
    const millis = await eventually('the server to catch up', 20_000, async () => {
      const revisions = (await status()).map(({ revision = 0 }) => revision);
      return Math.min(...revisions) > 0 && Math.max(...revisions) - Math.min(...revisions) < 20;
    });
    console.log(`rejoined in ${Math.round(millis)} ms`);
    server.kill('SIGTERM');
  });

  it("marks a killed agent's node NotReady and replaces its pods elsewhere", async () => {
    const agent = summary.processes.find(({ name }) => name === 'agent-2');
    process.kill(agent!.pid, 'SIGKILL');
    const millis = await eventually('three ready pods on the other node', 30_000, async () => {
      const ready = (await pods()).filter((pod) => pod.spec.nodeName === 'agent-1' && isReady(pod));
      return ready.length === 3;
    });
    console.log(`pods replaced ${Math.round(millis)} ms after the agent was killed`);
    const node = await client.resource(resources.nodes).get('agent-2');
    expect(node.status?.conditions?.find(({ type }) => type === 'Ready')?.status).not.toBe('True');
  });

  it('stops all its processes on Ctrl-C, including the pods of the killed agent', async () => {
    expect(await cluster.interrupt()).toBe(0);
    await eventually('all processes to be gone', 5000, () => cluster.remainingProcesses().length === 0);
  });

  it('resumes on the same data', async () => {
    summary = await cluster.start();
    const { items } = await client.resource(resources.configMaps).list({ namespace: 'default' });
    expect(items.length).toBeGreaterThan(20);
    expect(await cluster.interrupt()).toBe(0);
    expect(execFileSync('ls', [cluster.dataDirectory]).toString()).toContain('kubeconfig');
  });

  it(
    'explains a conflict of ports, and does not create the deleted example again',
    { timeout: 120_000 },
    async () => {
      await cluster.interrupt();
      await cluster.start();
      // This is the address of the Service. The wildcard address would also conflict with the clusters of other tests.
      const script = "require('net').createServer().listen(8080, process.env.HELLO_SERVICE_HOST)";
      const containers = [{ name: 'manager', image: 'host', command: ['node', '-e', script] }];
      const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'operator' }, spec: { containers } };
      await client.resource(resources.pods).create(pod, 'default');
      const listConflicts = async () =>
        (await client.resource(resources.events).list({ fieldSelector: 'reason=PortConflict' })).items;
      await expect.poll(listConflicts, { timeout: 30_000 }).not.toEqual([]);
      expect(cluster.output).toMatch(/operator: container manager failed to bind .* delete rc,service hello/);

      await client.resource(resources.pods).delete('operator', { namespace: 'default' });
      for (const kind of [resources.replicationControllers, resources.services])
        await client
          .resource(kind)
          .delete('hello', { namespace: 'default', propagationPolicy: 'Background' });
      await cluster.interrupt();
      await cluster.start();
      const { items } = await client.resource(resources.services).list({ namespace: 'default' });
      expect(items.map(({ metadata }) => metadata.name)).not.toContain('hello');
      expect((await client.resource(resources.replicationControllers).list()).items).toEqual([]);
    },
  );
});
