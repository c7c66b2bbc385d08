import { drydockCommand } from '../../../src/host/program.ts';
import { apiPort, HostedCluster } from '../../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../../sim/test-hosts/test-hosts.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { BenchOptions } from './bench-case.ts';

const requestTimeoutMillis = 10_000;

/** Three servers and two agents, each on its own test host. */
export interface StandardCluster {
  readonly cluster: HostedCluster;
  readonly servers: readonly TestHost[];
  readonly agents: readonly TestHost[];
  /** How long each host but the first took to join. */
  readonly joinMillis: ReadonlyMap<TestHost, number>;
}

/** Starts the cluster, calls `use`, and shuts the hosts down. `command` runs drydock. */
export async function withStandardCluster<T>(
  { failover, runtime }: BenchOptions,
  use: (started: StandardCluster) => Promise<T>,
  command = drydockCommand,
): Promise<T> {
  await using hosts = await TestHosts.create(5);
  const [servers, agents] = [hosts.all.slice(0, 3), hosts.all.slice(3)];
  const cluster = new HostedCluster({ drydock: command, first: servers[0]!, failover });
  await cluster.launchServer(servers[0]!).ready;
  const agentFlags = runtime === undefined ? [] : ['--runtime', runtime];
  const joinMillis = new Map<TestHost, number>();
  for (const host of hosts.all.slice(1)) {
    const startedAt = performance.now();
    await (servers.includes(host) ? cluster.launchServer(host) : cluster.launchAgent(host, true, agentFlags))
      .ready;
    joinMillis.set(host, performance.now() - startedAt);
  }
  return await use({ cluster, servers, agents, joinMillis });
}

/** Returns an administrator's client for the server on `host`. */
export async function clientOn(cluster: HostedCluster, host: TestHost): Promise<ApiClient> {
  const port = await host.forwardPort(apiPort);
  return cluster.clientAt([{ host: '127.0.0.1', port }], requestTimeoutMillis);
}
