import { setTimeout as sleep } from 'node:timers/promises';

import Table from 'cli-table3';
import { Command, Option } from 'commander';

import { ApiError } from '../../../src/api/meta/status.ts';
import type { FailoverProfile } from '../../../src/cluster/timing.ts';
import { apiPort, HostedCluster } from '../../../sim/live/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../../sim/live/test-hosts/test-host.ts';
import { missingForHosts, TestHosts } from '../../../sim/live/test-hosts/test-hosts.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { configMaps } from '../../../src/client/resources.ts';
import { cpuMillis, residentBytes } from '../etcd/processes.ts';
import { drydock, positive } from '../../../sim/live/soak/options.ts';

/**
 * Measures the cost of running three servers and two agents, each on its own test host. A missed target does
 * not fail the run.
 */

interface Options {
  readonly failover: FailoverProfile;
  readonly seconds: number;
  readonly json?: boolean;
}

interface Figure {
  readonly title: string;
  /** One value per host or repetition. */
  readonly values: readonly number[];
  readonly atMost?: number;
}

/** Time for caches to fill and for startup garbage to be collected. */
const settleMillis = 60_000;
const betweenRestartsMillis = 3_000;

async function measure({ all }: TestHosts, { failover, seconds }: Options): Promise<readonly Figure[]> {
  const [servers, agents] = [all.slice(0, 3), all.slice(3)];
  const cluster = new HostedCluster({ drydock, first: servers[0]!, failover });
  await cluster.launchServer(servers[0]!).ready;
  const joins: number[] = [];
  for (const host of all.slice(1)) {
    const startedAt = performance.now();
    await (servers.includes(host) ? cluster.launchServer(host) : cluster.launchAgent(host)).ready;
    joins.push(performance.now() - startedAt);
  }

  console.error(`five hosts are running, idling for ${settleMillis / 1000 + seconds} s`);
  await sleep(settleMillis);
  const pids = all.map((host) => cluster.processOf(host).pid);
  const before = pids.map(cpuMillis);
  await sleep(seconds * 1000);
  const idle = pids.map((pid, i) => (100 * (cpuMillis(pid) - before[i]!)) / (seconds * 1000));
  const memory = pids.map((pid) => residentBytes(pid).total / 1e6);

  const restarts = [];
  for (const host of [...servers, ...servers]) restarts.push(await restart(cluster, host));
  const outages = [];
  for (const host of servers)
    outages.push(
      await outage(
        cluster,
        host,
        servers.find((other) => other !== host)!,
      ),
    );
  return [
    { title: 'server join, ms', values: joins.slice(0, -agents.length), atMost: 3000 },
    { title: 'agent join, ms', values: joins.slice(-agents.length), atMost: 3000 },
    { title: 'idle server CPU, % of a core', values: idle.slice(0, servers.length), atMost: 2 },
    { title: 'idle agent CPU, % of a core', values: idle.slice(servers.length), atMost: 2 },
    { title: 'server memory, MB', values: memory.slice(0, servers.length), atMost: 200 },
    { title: 'agent memory, MB', values: memory.slice(servers.length), atMost: 80 },
    { title: 'server restart until ready, ms', values: restarts.map(({ serves }) => serves), atMost: 1000 },
    { title: 'server restart until first write, ms', values: restarts.map(({ writes }) => writes) },
    { title: 'host loss until next write, ms', values: outages, atMost: 3000 },
  ];
}

/**
 * Restarts a server. Returns the milliseconds from process start until it is ready, and until a write
 * succeeds.
 */
async function restart(cluster: HostedCluster, host: TestHost): Promise<{ serves: number; writes: number }> {
  const client = cluster.clientAt([{ host: '127.0.0.1', port: await host.forwardPort(apiPort) }], 10_000);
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
  const client = cluster.clientAt([{ host: '127.0.0.1', port: await other.forwardPort(apiPort) }], 10_000);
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

function renderTable(figures: readonly Figure[]): string {
  const table = new Table({ head: ['', 'each', 'target'], style: { head: [], border: [], compact: true } });
  for (const { title, values, atMost } of figures) {
    const verdict = atMost === undefined ? '' : `≤ ${atMost} ${Math.max(...values) <= atMost ? '✔' : '✘'}`;
    table.push([title, values.map((value) => value.toFixed(value < 10 ? 1 : 0)).join('  '), verdict]);
  }
  return table.toString();
}

const command = new Command('bench:hosts')
  .description(
    'measure servers and agents on test hosts: join, idle CPU, memory, restart, loss (needs root and nft)',
  )
  .addOption(
    new Option('--failover <profile>', 'failover profile, as in `drydock server`')
      .choices(['default', 'fast'])
      .default('default'),
  )
  .option('--seconds <n>', 'duration of the idle CPU measurement in seconds', positive, 60)
  .option('--json', 'print JSON instead of the table')
  .parse();
const options = command.opts<Options>();
const missing = missingForHosts();
if (missing !== undefined) command.error(missing, { exitCode: 2 });
const hosts = await TestHosts.create(5);
const figures = await measure(hosts, options).finally(() => hosts.close());
console.log(options.json === true ? JSON.stringify(figures, null, 2) : renderTable(figures));
// The port forwards to the hosts would keep the process alive.
process.exit(0);
