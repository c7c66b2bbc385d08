/** The suites that need one server and one agent share them. Each suite starts without pods. */
import { afterAll, beforeAll, describe } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { requires } from '../requirements.ts';
import { testOddInput } from './odd-input.ts';
import { testStreams } from './streams.ts';
import { TestCluster } from './test-cluster.ts';
import { testTrust } from './trust.ts';

describe('a server and an agent', requires('test-hosts'), () => {
  let hosts, server, agent, emptyHosts, cluster;

  beforeAll(async () => {
    hosts = await TestHosts.create(4);
    [server, agent, ...emptyHosts] = hosts.all;
    cluster = new TestCluster(server);
    await cluster.startServer(server);
    await cluster.startAgent(agent);
  }, 180_000);

  afterAll(() => hosts.close());

  const started = () => ({ server, agent, emptyHosts, cluster });
  describe('streaming to slow or disconnecting clients', requires('kubectl'), () => testStreams(started));
  describe('survive', () => testOddInput(started));
  describe('and the hosts that join them', { timeout: 180_000 }, () => testTrust(started));
});
