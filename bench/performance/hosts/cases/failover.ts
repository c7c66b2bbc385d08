import { setTimeout as sleep } from 'node:timers/promises';

import type { HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../../../sim/live/test-hosts/test-host.ts';
import { ApiError } from '../../../../src/api/meta/status.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { configMaps } from '../../../../src/client/resources.ts';
import type { BenchCase } from '../bench-case.ts';
import { clientOn, withStandardCluster } from '../standard-cluster.ts';

const betweenRestartsMillis = 3_000;

export const failover: BenchCase = {
  summary: 'time for a server to restart, and for writes to resume after the loss of a host',
  measure: (options) =>
    withStandardCluster(options, async ({ cluster, servers }) => {
      const restarts = [];
      for (const host of [...servers, ...servers]) restarts.push(await restart(cluster, host));
      const outages = [];
      for (const [i, host] of servers.entries())
        outages.push(await outage(cluster, host, servers[(i + 1) % servers.length]!));
      return [
        {
          title: 'server restart until ready, ms',
          values: restarts.map(({ serves }) => serves),
        },
        { title: 'server restart until first write, ms', values: restarts.map(({ writes }) => writes) },
        { title: 'host loss until next write, ms', values: outages },
      ];
    }),
};

/**
 * Restarts a server. Returns the milliseconds from process start until it is ready, and until a write
 * succeeds.
 */
async function restart(cluster: HostedCluster, host: TestHost): Promise<{ serves: number; writes: number }> {
  const client = await clientOn(cluster, host);
  await sleep(betweenRestartsMillis);
  await cluster.processOf(host).stop();
  const startedAt = performance.now();
  await cluster.launchServer(host).ready;
  const serves = performance.now() - startedAt;
  await write(client);
  return { serves, writes: performance.now() - startedAt };
}

/**
 * Returns the milliseconds from a host's power failure until a write succeeds on another host. Repeating this
 * for every server includes at least one leader failure.
 */
async function outage(cluster: HostedCluster, lost: TestHost, other: TestHost): Promise<number> {
  const client = await clientOn(cluster, other);
  await sleep(betweenRestartsMillis);
  const lostAt = performance.now();
  await lost.crash({ silently: true });
  await write(client).catch((error: unknown) => {
    if (!(error instanceof ApiError)) throw error;
    // The write was forwarded to the lost leader and failed when a new one was elected, so retry it.
    return write(client);
  });
  const millis = performance.now() - lostAt;
  await lost.boot();
  await cluster.launchServer(lost).ready;
  return millis;
}

async function write(client: ApiClient): Promise<void> {
  const metadata = { generateName: 'bench-', namespace: 'default' };
  await client.resource(configMaps).create({ apiVersion: 'v1', kind: 'ConfigMap', metadata });
}
