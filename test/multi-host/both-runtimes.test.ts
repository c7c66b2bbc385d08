/** These suites share a server, an agent with the embedded runtime, and one with the documented containerd setup. */
import { afterAll, beforeAll, describe, expect, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { nodes } from '../../src/client/resources.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { requires } from '../requirements.ts';
import { testAgentRepair } from './agent-repair.ts';
import { setUpContainerdNetwork } from './containerd-network.ts';
import { testContainerdNode } from './containerd-node.ts';
import { TestCluster } from './test-cluster.ts';

const image = 'drydock.test/shell:1';
const timeout = 240_000;

describe('two agents', { ...requires('test-hosts', 'containerd'), timeout }, () => {
  let hosts, cluster, client, containerd, server, agents;
  const flagsOf = (host) =>
    host === agents[1] ? ['--runtime', 'containerd', '--container-runtime-endpoint', containerd.socket] : [];

  beforeAll(async () => {
    hosts = await TestHosts.create(3);
    [server, ...agents] = hosts.all;
    cluster = new TestCluster(server);
    await cluster.launchServer(server).ready;
    const port = await server.forwardPort(6443, '127.0.0.1');
    client = cluster.clientAt([{ host: '127.0.0.1', port }], 60_000);
    containerd = await Containerd.start(agents[1]);
    await containerd.importShell(image);
    await Promise.all(agents.map((host) => cluster.launchAgent(host, true, flagsOf(host)).ready));
    const message = expect.stringContaining('drydock cni --pod-cidr');
    await vi.waitFor(async () => {
      const { status } = await client.resource(nodes).get(agents[1].name);
      expect(status.conditions).toContainEqual(
        expect.objectContaining({ type: 'Ready', status: 'False', message }),
      );
    }, 60_000);
    await setUpContainerdNetwork({ cluster, client }, agents[1], containerd);
  }, timeout);

  afterAll(async () => {
    await hosts?.close();
    await containerd?.stop();
  });

  const started = () => ({ cluster, client, server, agents, image, flagsOf });
  describe('of which the one with containerd', () => testContainerdNode(started));
  describe('under both runtimes', requires('kubectl'), () => testAgentRepair(started));
});
