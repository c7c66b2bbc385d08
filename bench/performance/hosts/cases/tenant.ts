import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { drydock } from '../../../../sim/live/soak/options.ts';
import { apiPort, HostedCluster } from '../../../../sim/live/test-hosts/hosted-cluster.ts';
import { TenantLoad, type StatusCounts } from '../../../../sim/live/test-hosts/tenant-load.ts';
import type { TestHost } from '../../../../sim/live/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { clusterRoles, namespaces, serviceAccounts } from '../../../../src/client/resources.ts';
import type { BenchCase, BenchOptions, Figure } from '../bench-case.ts';
import { sumOfTerms } from '../leader-terms.ts';
import { anonymousMegabytes } from '../process-memory.ts';

const hostMemoryBytes = 1024 ** 3;
const virtualIp = '10.77.0.100';
const namespace = 'tenant';
/** Time for the elections, and for the controller manager to aggregate the role `edit`. */
const settleMillis = 8_000;
const sampleMillis = 50;
/** Three rounds write more than the store's quota, unless they reach their time limit first. */
const rewritesPerRound = 800;
const rewriteMillisMax = 35_000;

export const tenant: BenchCase = {
  summary: 'latency and memory of servers with 1 GiB, under the most expensive requests of a tenant',
  async measure(options) {
    const hosts = await TestHosts.create(3);
    try {
      return await measureOn(hosts.all, options);
    } finally {
      await hosts.close();
    }
  },
};

async function measureOn(servers: readonly TestHost[], options: BenchOptions): Promise<readonly Figure[]> {
  const first = must(servers[0]);
  const cluster = new HostedCluster({ drydock, first, failover: options.failover });
  for (const host of servers) {
    host.limitMemory(hostMemoryBytes);
    await cluster.launchServer(host, host === first ? ['--virtual-ip', virtualIp] : []).ready;
  }
  const port = await first.forwardPort(apiPort);
  const admin = cluster.clientAt([{ host: '127.0.0.1', port }], 30_000);
  const ca = readFileSync(first.pathOf('/var/lib/drydock/server/pki/ca.crt'), 'utf8');
  const load = new TenantLoad({ port, ca, namespace, token: await createTenant(admin) });
  await sleep(settleMillis);

  const processes = servers.map((host) => cluster.processOf(host));
  const pids = processes.map(({ pid }) => pid);
  const before = pids.map(anonymousMegabytes);
  let peaks = before;
  const sampler = setInterval(() => {
    peaks = pids.map((pid, i) => Math.max(peaks[i]!, anonymousMegabytes(pid)));
  }, sampleMillis);
  const termsBefore = await sumOfTerms(admin);
  const waits = new Map<string, number[]>();
  const run = async (step: string, work: () => Promise<StatusCounts>): Promise<StatusCounts> => {
    let counts: StatusCounts = {};
    const wait = await load.longestLivezWait(async () => (counts = await work()));
    waits.set(step, [...(waits.get(step) ?? []), wait]);
    console.error(`${step}: statuses ${JSON.stringify(counts)}, peak MB ${peaks.map(Math.round).join(' ')}`);
    return counts;
  };
  const created = await load.fill();
  assert(Object.keys(created).join() === '201', `failed to create ConfigMaps: ${JSON.stringify(created)}`);
  let [rewrites, failures] = [0, 0];
  for (let round = 0; round < options.rounds; round++) {
    await run('unread watches', () => load.openUnread('watch', 300));
    const { 200: done = 0, ...failed } = await run('rewrites', () =>
      load.rewrite(rewritesPerRound, rewriteMillisMax),
    );
    rewrites += done;
    for (const count of Object.values(failed)) failures += count;
    await run('unread lists', () => load.openUnread('list', 100));
    await run('large requests', () => load.sendLargeRequests());
    load.closeUnread();
  }
  clearInterval(sampler);
  load.close();
  const leaderChanges = processes[0]!.hasEnded ? Number.NaN : (await sumOfTerms(admin)) - termsBefore;
  return [
    ...[...waits].map(([step, values]) => ({ title: `longest /livez wait, ${step}, ms`, values })),
    { title: 'server memory growth, MB', values: peaks.map((peak, i) => peak - before[i]!) },
    { title: 'leader changes', values: [leaderChanges] },
    { title: 'server exits', values: [processes.filter(({ hasEnded }) => hasEnded).length] },
    { title: 'rewrites of 1 MB', values: [rewrites] },
    { title: 'failed rewrites', values: [failures] },
  ];
}

/** Creates a namespace and a service account that has the role `edit` there. Returns its token. */
async function createTenant(admin: ApiClient): Promise<string> {
  const metadata = { name: 'developer', namespace };
  await admin
    .resource(namespaces)
    .create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  await admin.resource(serviceAccounts).create({ apiVersion: 'v1', kind: 'ServiceAccount', metadata });
  const { group, version } = clusterRoles;
  const binding = {
    apiVersion: `${group}/${version}`,
    kind: 'RoleBinding',
    metadata,
    roleRef: { apiGroup: group, kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', ...metadata }],
  };
  await admin
    .resource<ApiObject>({ group, version, resource: 'rolebindings', kind: binding.kind, namespaced: true })
    .create(binding);
  const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} };
  const { status } = await admin
    .resource(serviceAccounts)
    .subresource<{ status: { token: string } }>('POST', metadata.name, 'token', { namespace, body });
  return status.token;
}
