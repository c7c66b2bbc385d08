import { expect, it, onTestFinished, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { isNodeUsable } from '../../src/host/supervisor/verify.ts';
import { configMaps, nodes, pods, secrets, services } from '../../src/client/resources.ts';
import { TestCluster, Writer } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { isThorough } from '../thorough.ts';
import { programs, release } from './builds.ts';

const namespace = 'default';
const polling = { timeout: 90_000, interval: 200 };
const apply = { type: 'apply', fieldManager: 'test', namespace } as const;
const serverCount = isThorough ? 3 : 1;

const volumes = [
  { name: 'disk', emptyDir: {} },
  { name: 'memory', emptyDir: { medium: 'Memory' } },
  { name: 'config', configMap: { name: 'saved' } },
  { name: 'secret', secret: { secretName: 'saved', defaultMode: 0o400 } },
];

/** Runs a pod behind a Service, and returns its URL. The response differs for each start of the container. */
async function serve(client, name: string): Promise<string> {
  // An agent that applied `fsGroup` again would give these files another mode and group.
  const script = `for volume in disk memory; do install -m 600 -g 5 /dev/null /mnt/$volume/private; done
date +%s%N > /tmp/index.html && exec busybox httpd -f -p 8080 -h /tmp`;
  const volumeMounts = volumes.map((volume) => ({ name: volume.name, mountPath: `/mnt/${volume.name}` }));
  const containers = [{ name: 'main', image: 'host', command: ['sh', '-c', script], volumeMounts }];
  const metadata = { name, labels: { name } };
  const podSpec = { containers, volumes, securityContext: { fsGroup: 2000 } };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: podSpec };
  const spec = { selector: { name }, ports: [{ port: 8080 }] };
  const service = { apiVersion: 'v1', kind: 'Service', metadata, spec };
  return await vi.waitFor(async () => {
    const { status } = await client.resource(pods).patch(name, pod, apply);
    expect(status).toMatchObject({ phase: 'Running', podIP: expect.stringMatching(/^10\.244\./) });
    return `http://${(await client.resource(services).patch(name, service, apply)).spec.clusterIP}:8080/`;
  }, polling);
}

function fetchFrom(host, url: string): Promise<string> {
  return vi.waitFor(async () => {
    const result = await host.run('timeout', ['5', 'busybox', 'wget', '-Y', 'off', '-qO-', url]);
    expect(result.stdout, result.stderr).toMatch(/^\d+\n$/);
    return result.stdout;
  }, polling);
}

/** Lists the files in the volumes of the host's oldest pod, with their inodes, modes, owners and contents' times. */
async function listPodFiles(host): Promise<string> {
  const script = `cd /proc/$(pgrep -of '^busybox httpd')/root/mnt && find . -printf '%p %i %m %U:%G %s %T@\\n' | sort`;
  const { code, stdout, stderr } = await host.run('sh', ['-c', script]);
  expect(code, stderr).toBe(0);
  return stdout;
}

// cluster.test.ts covers the directories that `drydock init` writes. Those of real hosts come from bootstrapping
// and joining instead, and configure a pod network.
it(
  'the hosts of the last release are upgraded in turn under writes, keep their pod and its files, and restore its snapshot',
  { ...requires('release', 'test-hosts'), timeout: 600_000 },
  async () => {
    const hosts = await TestHosts.create(serverCount + 1);
    onTestFinished(() => hosts.close(), 60_000);
    const servers = hosts.all.slice(0, serverCount);
    const [server, agent] = [servers[0], hosts.all[serverCount]];
    // The cluster reads this array whenever it starts a command.
    const installed = [process.execPath, release.program];
    const cluster = new TestCluster(server, installed);
    const run = async (...args) => expect(await cluster.run(server, ...args)).toMatchObject({ code: 0 });
    const endpoints = [];
    for (const host of servers) {
      await cluster.startServer(host);
      endpoints.push({ host: '127.0.0.1', port: await host.forwardPort(6443) });
    }
    const client = cluster.clientAt(endpoints, 30_000);
    await cluster.startAgent(agent);
    await vi.waitFor(async () => {
      expect((await client.resource(nodes).list()).items.map(isNodeUsable)).toEqual([true]);
    }, polling);
    // A host reaches ClusterIPs only if a route covers them.
    expect(await agent.run('ip', ['route', 'add', 'default', 'via', server.address])).toMatchObject({
      code: 0,
    });

    const create = (kind, name: string) =>
      client.resource(kind).create({ metadata: { name }, data: { name: btoa(name) } }, namespace);
    const read = (kind, name: string) => client.resource(kind).get(name, namespace);
    const saved = [await create(configMaps, 'saved'), await create(secrets, 'saved')];
    const url = await serve(client, 'old');
    const response = await fetchFrom(agent, url);
    const files = await listPodFiles(agent);
    expect(files).toMatch(/disk\/private \d+ 600 0:5 .*memory\/private .*secret\/name /s);
    await run('snapshot', 'save', '/var/lib/snapshot');
    const unsaved = await create(configMaps, 'unsaved');

    installed[1] = programs.current;
    const writer = new Writer(client, 'write');
    try {
      await writer.progress(10, polling.timeout);
      for (const host of hosts.all) {
        await cluster.processOf(host).stop();
        expect(await fetchFrom(agent, url)).toBe(response);
        await (host === agent ? cluster.startAgent(host, false) : cluster.startServer(host));
        await writer.progress(10, polling.timeout);
      }
    } finally {
      expect((await vi.waitFor(() => writer.stop(), polling)).lost).toEqual([]);
    }
    expect(await vi.waitFor(() => read(configMaps, 'unsaved'), polling)).toEqual(unsaved);
    // Once a new Service responds, the upgraded agent has synced its pods and its rules.
    await fetchFrom(agent, await serve(client, 'new'));
    expect(await fetchFrom(agent, url)).toBe(response);
    expect(await listPodFiles(agent)).toBe(files);

    const restore = async (...flags) => {
      await run('snapshot', 'restore', '/var/lib/snapshot', ...flags);
      await cluster.startServer(server);
      // On an empty host, the snapshot's only agent cannot end the wait for revocations.
      if (flags.includes('--token')) await run('certs', 'revocations', '--stop-waiting');
      await vi.waitFor(async () => {
        expect([await read(configMaps, 'saved'), await read(secrets, 'saved')]).toEqual(saved);
        await expect(read(configMaps, 'unsaved')).rejects.toThrow('configmaps "unsaved" not found');
      }, polling);
    };
    await Promise.all(servers.map((host) => cluster.processOf(host).stop()));
    await restore('--replace');

    // The token that the release wrote unlocks new snapshots, even though it no longer lets servers join.
    const token = cluster.token('server');
    await run('token', 'delete', token);
    await run('snapshot', 'save', '/var/lib/new');
    const elsewhere = ['--data-dir', '/var/lib/empty', '--port', '7443', '--peer-port', '7380'];
    await run('snapshot', 'restore', '/var/lib/new', ...elsewhere, '--token', token);

    await cluster.processOf(server).stop();
    expect(await server.run('mv', ['/var/lib/drydock', '/var/lib/lost'])).toMatchObject({ code: 0 });
    expect((await cluster.run(server, 'server', '--check-config')).stderr).toContain('its data is missing');
    await restore('--replace', '--token', token);

    // The release still reads the objects in a new snapshot.
    installed[1] = release.program;
    await run('etcd', 'snapshot', 'restore', '/var/lib/new', '--data-dir', '/var/lib/store');
  },
);
