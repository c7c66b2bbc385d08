/** The part `hung-disk`: the file system of the store's leader is frozen, while clients use the other hosts. */

import { setTimeout as sleep } from 'node:timers/promises';

import { drydockCommand } from '../../../../src/host/program.ts';
import { HostedCluster } from '../../../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import { endpoints, services } from '../../../../src/client/resources.ts';
import { GrpcEtcdClient } from '../../../../src/etcd/client/grpc-client.ts';
import { createOsPlatform } from '../../../../src/platform/os/os-platform.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { clientOn } from '../standard-cluster.ts';
import type { Sample } from './faults.ts';

const socket = '/var/lib/etcd.sock';
const hangMillis = 45_000;
/** Each keeps its connection to the Service `kubernetes`, so that some start on the leader. */
const clientCount = 12;
const callMillisMax = 1000;

export async function measureHungDisk(): Promise<Sample> {
  const hosts = await TestHosts.create(3);
  const [leader, survivor] = [must(hosts.all[0]), must(hosts.all[1])];
  const serverFlags = ['--agent', '--etcd-socket', socket];
  const cluster = new HostedCluster({
    drydock: drydockCommand,
    first: leader,
    failover: 'default',
    serverFlags,
  });
  const etcd = new GrpcEtcdClient(createOsPlatform({ hostname: 'bench' }), {
    endpoints: [{ host: survivor.pathOf(socket), port: 0 }],
  });
  try {
    for (const host of hosts.all) await cluster.launchServer(host).ready;
    const api = await clientOn(cluster, survivor);
    const hasAllEndpoints = async (): Promise<boolean> =>
      (await api.resource(endpoints).get('kubernetes', 'default')).subsets?.[0]?.addresses?.length === 3;
    await waitUntil('all servers are endpoints', hasAllEndpoints);
    const { spec } = await api.resource(services).get('kubernetes', 'default');
    // A test host has no default route.
    await survivor.run('ip', ['route', 'add', must(spec.clusterIP), 'dev', 'eth0']);
    const port = await survivor.forwardPort(443, must(spec.clusterIP));
    const reads = Array.from({ length: clientCount }, () => {
      const client = cluster.clientAt([{ host: '127.0.0.1', port }], 10_000);
      return () => client.resource(services).get('kubernetes', 'default');
    });
    for (const read of reads) await waitUntil('the Service works', () => succeeds(read));
    const { code } = await cluster.run(leader, 'status', '--leader-pid');
    assert(code === 0, 'the leader has changed: repeat the measurement on an idle machine');
    const { id } = await etcd.leaseGrant(5);
    const renew = async (): Promise<void> => assert((await etcd.leaseKeepAlive(id)) > 0, 'the lease expired');
    const [renewals = NaN, ...calls] = await whileFrozen(leader, async () => {
      const seconds = await Promise.all([renew, ...reads].map(findLastFailure));
      console.error((await cluster.run(survivor, 'status')).stdout);
      return seconds;
    });
    const thawedAt = Date.now();
    await waitUntil('the server is an endpoint again', hasAllEndpoints);
    return {
      'hung disk until the last failed API call, s': Math.max(...calls),
      'hung disk until the last failed lease renewal, s': renewals,
      'repaired disk until its server is an endpoint, s': (Date.now() - thawedAt) / 1000,
    };
  } finally {
    etcd.close();
    await hosts.close();
  }
}

async function whileFrozen<T>(host: TestHost, use: () => Promise<T>): Promise<T> {
  const freeze = 'findmnt -no SOURCE /var/lib | grep -q ^/dev/loop && fsfreeze --freeze /var/lib';
  const { code, stderr } = await host.run('sh', ['-c', freeze]);
  assert(code === 0, `failed to freeze the disk of ${host.name}: ${stderr}`);
  try {
    return await use();
  } finally {
    await host.run('fsfreeze', ['--unfreeze', '/var/lib']);
  }
}

/** Repeats `call`, and returns the seconds until the end of the last one that failed or was late. */
async function findLastFailure(call: () => Promise<unknown>): Promise<number> {
  const startedAt = Date.now();
  let failedAt = startedAt;
  while (Date.now() < startedAt + hangMillis) {
    if (!(await succeeds(call))) failedAt = Date.now();
    await sleep(250);
  }
  return (failedAt - startedAt) / 1000;
}

function succeeds(call: () => Promise<unknown>): Promise<boolean> {
  return Promise.race([call().then(() => true), sleep(callMillisMax, false)]).catch(() => false);
}
