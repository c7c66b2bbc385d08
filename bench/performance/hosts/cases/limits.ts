import { setTimeout as sleep } from 'node:timers/promises';

import { TestHosts } from '../../../../sim/live/test-hosts/test-hosts.ts';
import { must } from '../../../../src/base/assert.ts';
import { listAllPages } from '../../../../src/client/reflector.ts';
import { configMaps, pods } from '../../../../src/client/resources.ts';
import { defaultControllerTiming } from '../../../../src/controllers/timing.ts';
import { cpuMillis, residentBytes } from '../../etcd/processes.ts';
import type { BenchCase, Figure } from '../bench-case.ts';
import { measureChurn } from '../large-cluster/churn.ts';
import { LargeCluster } from '../large-cluster/large-cluster.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { create, createWorkloads, podsPerNode, rollOut } from '../large-cluster/workloads.ts';
import { sumOfTerms } from '../leader-terms.ts';
import { anonymousMegabytes } from '../process-memory.ts';

/** Time for the queues of Events to drain. */
const settleMillis = 10_000;
/** Every node renews its Lease twice in this time. */
const idleMillis = 20_000;
const sampleMillis = 200;
const runMinutesMax = 30;

export const limits: BenchCase = {
  summary: `three servers with fake nodes and ${podsPerNode} pods on each, always with the default failover profile`,
  async measure({ nodes }) {
    const hosts = await TestHosts.create(4);
    const timeOut = async (): Promise<never> => {
      await sleep(runMinutesMax * 60_000);
      throw new Error(`the case limits timed out after ${runMinutesMax} minutes: use fewer --nodes`);
    };
    try {
      return await Promise.race([measureOn(new LargeCluster(hosts.all), nodes), timeOut()]);
    } finally {
      await hosts.close();
    }
  },
};

async function measureOn(cluster: LargeCluster, nodeCount: number): Promise<readonly Figure[]> {
  await cluster.start(nodeCount);
  let peaks = cluster.servers.map(() => 0);
  let { pids } = cluster;
  const sampler = setInterval(() => {
    peaks = pids.map((pid, i) => Math.max(peaks[i]!, anonymousMegabytes(pid)));
  }, sampleMillis);
  try {
    return [
      ...(await measureLoad(cluster, nodeCount)),
      ...(await measureRecovery(cluster, () => ({ pids } = cluster))),
      { title: 'peak server memory, MB', values: peaks },
      { title: 'nodes marked unready', values: [cluster.countReports('nodeUnready')] },
      { title: 'pods marked unready', values: [cluster.countReports('podUnready')] },
      { title: 'pods evicted', values: [cluster.countReports('podEvicted')] },
    ];
  } finally {
    clearInterval(sampler);
  }
}

async function measureLoad(cluster: LargeCluster, nodeCount: number): Promise<readonly Figure[]> {
  const client = cluster.clientOn(must(cluster.servers.at(-1)));
  const termsBefore = await sumOfTerms(client);
  const podCount = nodeCount * podsPerNode;
  const creation = await measureCpu(cluster, () => createWorkloads(client, nodeCount));
  console.error(`${podCount} pods are ready, idling`);
  await sleep(settleMillis);
  const idle = await measureCpu(cluster, () => sleep(idleMillis));
  const memory = cluster.pids.map(residentBytes);
  console.error('replacing pods');
  const { items } = await listAllPages(client.resource({ ...pods, isPartial: true }));
  const loadClients = cluster.openLoadClients();
  const churn = await measureCpu(cluster, () => measureChurn(loadClients, items));
  for (const each of loadClients) each.close();
  return [
    { title: `${podCount} pods ready on ${nodeCount} nodes, s`, values: [creation.millis / 1000] },
    { title: 'server CPU per pod, ms', values: creation.cpu.map((millis) => millis / podCount) },
    { title: 'idle server CPU, % of a core', values: idle.percents },
    { title: 'idle server memory, MB', values: memory.map(({ anonymous }) => anonymous / 1e6) },
    { title: 'idle server memory with mapped files, MB', values: memory.map(({ total }) => total / 1e6) },
    { title: 'server CPU under churn, % of a core', values: churn.percents },
    ...churn.result,
    { title: 'leader changes under load', values: [(await sumOfTerms(client)) - termsBefore] },
  ];
}

/** Cuts the power of the host with the most leaders, and boots it again once the cluster has recovered. */
async function measureRecovery(cluster: LargeCluster, onRestart: () => void): Promise<readonly Figure[]> {
  const { servers, hosted } = cluster;
  let leaderCounts: readonly number[] = [];
  await waitUntil('all leaders are known', async () => {
    leaderCounts = await Promise.all(servers.map((host) => cluster.countLeadersOn(host)));
    return leaderCounts.reduce((a, b) => a + b) === 3;
  });
  const lostLeaders = Math.max(...leaderCounts);
  const lost = must(servers[leaderCounts.indexOf(lostLeaders)]);
  const client = cluster.clientOn(must(servers.find((host) => host !== lost)));
  console.error(`cutting the power of ${lost.name}`);
  const sinceLoss = startStopwatch();
  await lost.crash({ silently: true });
  await create(client, configMaps, { metadata: { name: 'after-loss', namespace: 'default' } });
  const writes = sinceLoss();
  await rollOut(client, 'after-loss', 'default');
  const rollsOut = sinceLoss();
  // The new node controller marks no node as unready before this time has passed.
  const { nodeMonitorGraceMillis, nodeMonitorPeriodMillis } = defaultControllerTiming;
  const grace = sleep(nodeMonitorGraceMillis + nodeMonitorPeriodMillis);

  console.error(`restarting ${lost.name}`);
  await lost.boot();
  const sinceStart = startStopwatch();
  await hosted.launchServer(lost).ready;
  onRestart();
  const restarted = cluster.clientOn(lost).resource(pods);
  await waitUntil('the restarted server has the new pods in its cache', async () => {
    const options = { labelSelector: 'app=after-loss', resourceVersion: '0', timeoutSeconds: 10 };
    for await (const { type } of restarted.watch({ namespace: 'default', ...options }))
      if (type === 'ADDED') return true;
    return false;
  });
  const restarts = sinceStart();
  await grace;
  return [
    { title: 'leaders on the lost host, of 3', values: [lostLeaders] },
    { title: 'host loss until next write, s', values: [writes] },
    { title: 'host loss until a new Deployment is ready, s', values: [rollsOut] },
    { title: 'server restart until it serves a watch of pods, s', values: [restarts] },
  ];
}

/** Runs `work`, and returns its duration and each server's CPU time in milliseconds. */
async function measureCpu<T>(cluster: LargeCluster, work: () => Promise<T>) {
  const before = cluster.pids.map(cpuMillis);
  const startedAt = performance.now();
  const result = await work();
  const millis = performance.now() - startedAt;
  const cpu = cluster.pids.map((pid, i) => cpuMillis(pid) - before[i]!);
  return { result, millis, cpu, percents: cpu.map((each) => (100 * each) / millis) };
}

/** Returns a function that returns the seconds since this call. */
function startStopwatch(): () => number {
  const startedAt = performance.now();
  return () => (performance.now() - startedAt) / 1000;
}
