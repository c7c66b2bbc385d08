/** The part `address-cost` of the case `failover`: the CPU time of an idle server that holds a full pool of addresses. */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { drydockCommand } from '../../../../src/host/program.ts';
import { HostedCluster } from '../../../../sim/test-hosts/hosted-cluster.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { poolAddressesMax } from '../../../../src/api/services/virtual-ips.ts';
import { must } from '../../../../src/base/assert.ts';
import { configMaps, services } from '../../../../src/client/resources.ts';
import { poolConfigMap } from '../../../../src/controllers/network/address-pool.ts';
import type { BenchOptions } from '../bench-case.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { create } from '../large-cluster/workloads.ts';
import { clientOn } from '../standard-cluster.ts';
import type { Sample } from './faults.ts';

/** Time for startup garbage to be collected, and for the announcements to become rare. */
const settleMillis = 70_000;
const millisPerTick = 10;

/** Both clusters run at the same time, so that other work on the machine affects them equally. */
export async function measureAddressCost({ seconds }: BenchOptions): Promise<readonly Sample[]> {
  const [none, full] = await Promise.all([
    measureServer(0, seconds),
    measureServer(poolAddressesMax, seconds),
  ]);
  return [
    {
      'idle server without addresses, % of a core': none,
      [`idle server with ${poolAddressesMax} addresses, % of a core`]: full,
      'ratio of the two': full / none,
    },
  ];
}

async function measureServer(count: number, seconds: number): Promise<number> {
  await using hosts = await TestHosts.create(1);
  const first = must(hosts.all[0]);
  const cluster = new HostedCluster({ drydock: drydockCommand, first, failover: 'default' });
  await cluster.launchServer(first, ['--agent']).ready;
  const api = await clientOn(cluster, first);
  const pool = { metadata: poolConfigMap, data: { addresses: '10.77.0.128/26' } };
  if (count > 0) await create(api, configMaps, pool);
  for (let i = 0; i < count; i++) {
    const spec = { type: 'LoadBalancer' as const, ports: [{ port: 80 }] };
    await create(api, services, { metadata: { name: `web-${i}`, namespace: 'default' }, spec });
  }
  await waitUntil('the server has all addresses', async () => {
    const { stdout } = await first.run('ip', ['address', 'show', 'dev', 'eth0']);
    return stdout.split('/32').length - 1 === count;
  });
  await sleep(settleMillis);
  const { pid } = cluster.processOf(first);
  const before = cpuMillisWithChildren(pid);
  await sleep(seconds * 1000);
  return (100 * (cpuMillisWithChildren(pid) - before)) / (seconds * 1000);
}

/** Includes the commands that the process has run and waited for. */
function cpuMillisWithChildren(pid: number): number {
  const fields = must(readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)).split(' ');
  return fields.slice(11, 15).reduce((ticks, field) => ticks + Number(field), 0) * millisPerTick;
}
