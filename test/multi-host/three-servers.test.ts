/** The suites that need three servers and one agent share them. */
import { afterAll, beforeAll, describe } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { requires } from '../requirements.ts';
import { testKubeconfigFailover } from './kubeconfig-failover.ts';
import { testServerMoves } from './server-moves.ts';
import { TestCluster } from './test-cluster.ts';

describe('three servers', { ...requires('test-hosts', 'kubectl'), timeout: 300_000 }, () => {
  let hosts, cluster, servers, agent;

  beforeAll(async () => {
    hosts = await TestHosts.create(4);
    [servers, agent] = [hosts.all.slice(0, 3), hosts.all[3]];
    cluster = new TestCluster(servers[0]);
    for (const server of servers) await cluster.launchServer(server).ready;
    await cluster.startAgent(agent);
  }, 240_000);

  afterAll(() => hosts?.close());

  const started = () => ({ cluster, servers, agent });
  describe('whose addresses change', () => testServerMoves(started));
  describe('have a kubeconfig that', () => testKubeconfigFailover(started));
});
