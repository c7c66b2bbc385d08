import { spawnSync } from 'node:child_process';
import { createConnection, createServer } from 'node:net';

import { Command } from 'commander';

import type { EndpointSlice, Service } from '../../../src/api/types/service.ts';
import { must } from '../../../src/base/assert.ts';
import { cmd } from '../../../src/linux/command-text.ts';
import { parseIpAddress } from '../../../src/linux/command-values.ts';
import { NetworkCommands } from '../../../src/linux/network-commands.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { NftablesBackend } from '../../../src/proxy/nftables-backend.ts';
import { buildProxyTable, diffProxyTables } from '../../../src/proxy/proxy-table.ts';
import type { BuiltRules, ProxyTable } from '../../../src/proxy/proxy-table.ts';
import { UserspaceBackend } from '../../../src/proxy/userspace-backend.ts';
import { quantile } from '../../scheduling/statistics/summary.ts';
import { renderTable } from '../report.ts';

/**
 * Measures the service proxy: the time to update one of thousands of Services in nftables, and the connection
 * latency through each backend compared with a direct connection. It runs in a temporary network namespace,
 * so it requires root.
 */
interface Options {
  readonly services: string;
  readonly connections: string;
  readonly inside?: boolean;
}

const command = new Command('npm run bench -- proxy')
  .description('measure nftables update time and the connection latency of each proxy backend')
  .option('--services <count>', 'number of Services', '5000')
  .option('--connections <count>', 'number of connections per route', '2000')
  .option('--inside', 'internal: the process is already in its own network namespace')
  .parse();
const options = command.opts<Options>();

const metadata = {
  namespace: 'default',
  uid: 'u',
  resourceVersion: '1',
  creationTimestamp: '2026-01-01T00:00:00Z',
};
const target = { ip: '10.244.0.2', port: 8080 };
const place = { nodeName: 'bench' };

function serviceAt(index: number): Service {
  const clusterIP = `10.96.${Math.floor(index / 200)}.${(index % 200) + 2}`;
  const name = `service-${index}`;
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { ...metadata, name },
    spec: { clusterIP, ports: [{ port: 80 }] },
  };
}

function sliceAt(index: number, addresses: readonly string[]): EndpointSlice {
  const name = `service-${index}`;
  return {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { ...metadata, name, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    ports: [{ port: target.port }],
    endpoints: addresses.map((address) => ({ addresses: [address] })),
  };
}

/** Milliseconds by the share of values that are not above. */
function quantiles(values: readonly number[]): readonly string[] {
  return [0.5, 0.99].map((share) => quantile(values, share).toFixed(2));
}

/**
 * Returns the time from connecting to the first response byte. Each route uses its own source address, so
 * that connections through different routes cannot collide at the endpoint.
 */
function connectOnce(host: string, port: number, localAddress: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const startedAt = performance.now();
    const socket = createConnection({ host, port, localAddress });
    socket.once('data', () => {
      resolve(performance.now() - startedAt);
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

async function main(): Promise<void> {
  const count = Number(options.services);
  const platform = createOsPlatform({ hostname: 'bench' });
  const commands = new NetworkCommands(platform);
  await commands.ip([
    cmd`link set lo up`,
    ...[target.ip, '10.9.0.1', '10.9.0.2'].map(
      (ip) => cmd`address add ${must(parseIpAddress(ip))}/32 dev lo`,
    ),
    cmd`route add default dev lo`,
  ]);
  const nftables = new NftablesBackend(platform, { commands, podCidrs: [], serviceCidrs: [] });
  const services = Array.from({ length: count }, (_, i) => serviceAt(i));
  const slices = services.map((_, i) => sliceAt(i, i === 0 ? [target.ip] : ['10.244.1.2', '10.244.2.2']));
  const built: BuiltRules = new Map();
  let table: ProxyTable = [];
  const sync = async (): Promise<number> => {
    const startedAt = performance.now();
    const next = buildProxyTable(services, slices, place, built);
    await nftables.apply(diffProxyTables(table, next));
    table = next;
    return performance.now() - startedAt;
  };
  const firstMillis = await sync();
  const changes: number[] = [];
  for (let i = 1; i <= 30; i++) {
    slices[i] = sliceAt(i, ['10.244.1.3', '10.244.2.3', '10.244.3.3']);
    changes.push(await sync());
  }

  const server = createServer((socket) => void socket.on('error', () => {}).end('x'));
  await new Promise<void>((resolve) => void server.listen(target.port, target.ip, resolve));
  const userspace = new UserspaceBackend(platform, { serviceAddress: () => '127.0.0.1' });
  await userspace.apply({ set: table.filter(({ service }) => service === 'default/service-0'), removed: [] });
  const routes = {
    'no Service': { ...target, from: '10.9.0.1' },
    nftables: { ip: services[0]!.spec.clusterIP!, port: 80, from: '10.9.0.2' },
    userspace: { ip: '127.0.0.1', port: 80, from: '127.0.0.1' },
  };
  const latencies = new Map<string, number[]>(Object.keys(routes).map((route) => [route, []]));
  // Interleave the routes, so that load spikes on the machine affect all of them equally.
  for (let i = 0; i < Number(options.connections); i++) {
    for (const [route, { ip, port, from }] of Object.entries(routes)) {
      latencies.get(route)!.push(await connectOnce(ip, port, from));
    }
  }
  await userspace.close();
  await nftables.close();
  server.close();

  const rows = [
    [`write ${count} services`, firstMillis.toFixed(0), ''],
    [`change one of ${count}`, ...quantiles(changes)],
  ];
  for (const [route, values] of latencies) rows.push([`connect and respond: ${route}`, ...quantiles(values)]);
  console.log(
    renderTable(rows.map(([milliseconds = '', p50 = '', p99 = '']) => ({ milliseconds, p50, p99 }))),
  );
}

if (options.inside === true) {
  await main();
} else {
  const self = [process.execPath, ...process.argv.slice(1), '--inside'];
  const { status } = spawnSync('unshare', ['--net', ...self], { stdio: 'inherit' });
  if (status !== 0) process.stderr.write('bench proxy needs root, nftables and util-linux\n');
  process.exitCode = status ?? 1;
}
