import { expect, it, onTestFinished, vi } from 'vitest';

import { TestHosts } from '../../sim/live/test-hosts/test-hosts.ts';
import { isNodeUsable } from '../../src/host/supervisor/verify.ts';
import { configMaps, nodes, pods } from '../../src/client/resources.ts';
import { TestCluster } from '../multi-host/test-cluster.ts';
import { requires } from '../requirements.ts';
import { programs } from './builds.ts';

const namespace = 'default';
const polling = { timeout: 90_000, interval: 200 };

// cluster.test.ts covers the directories that `drydock init` writes. Those of real hosts come from bootstrapping
// and joining instead, and configure a pod network.
it(
  'a server and an agent that the release set up run the current build, which restores its snapshot',
  { ...requires('release', 'test-hosts'), timeout: 400_000 },
  async () => {
    const hosts = await TestHosts.create(2);
    onTestFinished(() => hosts.close(), 60_000);
    const [server, agent] = hosts.all;
    // The cluster reads this array whenever it starts a command.
    const installed = [process.execPath, programs.released];
    const cluster = new TestCluster(server, installed);
    await cluster.startServer(server);
    const client = cluster.clientAt([{ host: '127.0.0.1', port: await server.forwardPort(6443) }], 30_000);
    // `ready` waits for a log line that the release words differently, so wait for the node instead.
    cluster.launchAgent(agent).ready.catch(() => {});
    await vi.waitFor(async () => {
      expect((await client.resource(nodes).list()).items.map(isNodeUsable)).toEqual([true]);
    }, polling);
    const createConfigMap = (name: string) =>
      client.resource(configMaps).create({ metadata: { name }, data: { name } }, namespace);
    const saved = await createConfigMap('saved');
    expect(await cluster.run(server, 'snapshot', 'save', '/var/lib/snapshot')).toMatchObject({ code: 0 });
    const unsaved = await createConfigMap('unsaved');
    await cluster.processOf(agent).stop();
    await cluster.processOf(server).stop();

    installed[1] = programs.current;
    await cluster.startServer(server);
    await cluster.startAgent(agent, false);
    const readConfigMap = (name: string) => client.resource(configMaps).get(name, namespace);
    expect(await vi.waitFor(() => readConfigMap('unsaved'), polling)).toEqual(unsaved);
    const containers = [{ name: 'main', image: 'host', command: ['sleep', '900'] }];
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' }, spec: { containers } };
    const apply = { type: 'apply', fieldManager: 'test', namespace } as const;
    await vi.waitFor(async () => {
      const { status } = await client.resource(pods).patch('web', pod, apply);
      expect(status).toMatchObject({ phase: 'Running', podIP: expect.stringMatching(/^10\.244\./) });
    }, polling);

    await cluster.processOf(server).stop();
    expect(await cluster.run(server, 'snapshot', 'restore', '/var/lib/snapshot')).toMatchObject({ code: 0 });
    await cluster.startServer(server);
    expect(await vi.waitFor(() => readConfigMap('saved'), polling)).toEqual(saved);
    await expect(readConfigMap('unsaved')).rejects.toThrow('configmaps "unsaved" not found');

    // The token that the release wrote unlocks new snapshots, even though it no longer lets servers join.
    const token = cluster.token('server');
    expect(await cluster.run(server, 'token', 'delete', token)).toMatchObject({ code: 0 });
    expect(await cluster.run(server, 'snapshot', 'save', '/var/lib/new')).toMatchObject({ code: 0 });
    const restoreOnEmptyHost = ['snapshot', 'restore', '/var/lib/new', '--data-dir', '/var/lib/empty'];
    expect(await cluster.run(server, ...restoreOnEmptyHost, '--token', token)).toMatchObject({ code: 0 });
    // The release still reads the objects in such a snapshot.
    installed[1] = programs.released;
    const restoreStore = ['etcd', 'snapshot', 'restore', '/var/lib/new', '--data-dir', '/var/lib/store'];
    expect(await cluster.run(server, ...restoreStore)).toMatchObject({ code: 0 });
  },
);
