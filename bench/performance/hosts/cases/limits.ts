import { setTimeout as sleep } from 'node:timers/promises';

import { drydockCommand } from '../../../../src/host/program.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { must } from '../../../../src/base/assert.ts';
import { sum } from '../../../../src/base/lists.ts';
import { listAllPages } from '../../../../src/client/reflector.ts';
import { configMaps, pods } from '../../../../src/client/resources.ts';
import { defaultControllerTiming } from '../../../../src/controllers/timing.ts';
import { cpuMillis, residentBytes } from '../../etcd/processes.ts';
import { baselineCommand } from '../baseline.ts';
import type { BenchCase, BenchOptions, Figure } from '../bench-case.ts';
import { cpuSecondsOf } from '../host-cpu.ts';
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
  async measure(options) {
    const { kubernetes } = options;
    const baseline = baselineCommand(options);
    const others = new Map<string, readonly Figure[]>();
    const own = await measureSide(options, drydockCommand);
    // The other sides take as long again, and may time out.
    if ((baseline ?? kubernetes) !== undefined) console.error(JSON.stringify(own));
    if (baseline !== undefined) others.set('baseline', await measureSide(options, baseline));
    if (kubernetes !== undefined)
      others.set('Kubernetes', await measureSide(options, drydockCommand, kubernetes));
    return own.flatMap(({ title, values }, row) => [
      { title, values },
      ...[...others].flatMap(([name, figures]) => {
        const theirs = must(figures[row]).values;
        const ratio = {
          title: `${title}: ratio to ${name}`,
          values: values.map((own, i) => own / theirs[i]!),
        };
        return [{ title: `${title}: ${name}`, values: theirs }, ...(theirs.includes(0) ? [] : [ratio])];
      }),
    ]);
  },
};

/** Measures the build that `command` runs, or else the programs in the directory `kubernetes`. */
async function measureSide(options: BenchOptions, command: readonly string[], kubernetes?: string) {
  await using hosts = await TestHosts.create(options.kubernetes === undefined ? 4 : 2);
  const timeOut = async (): Promise<never> => {
    await sleep(runMinutesMax * 60_000);
    throw new Error(`the case limits timed out after ${runMinutesMax} minutes: use fewer --nodes`);
  };
  const cluster = new LargeCluster(hosts.all, command);
  await (kubernetes === undefined ? cluster.startServers() : cluster.startKubernetes(kubernetes));
  const { nodes = 100, watch } = options;
  await cluster.startNodes(nodes, watch);
  return await Promise.race([measureOn(cluster, nodes), timeOut()]);
}

async function measureOn(cluster: LargeCluster, nodeCount: number): Promise<readonly Figure[]> {
  let peaks = cluster.servers.map(() => 0);
  let { pids } = cluster;
  using _sampler = setInterval(() => {
    peaks = pids.map((each, i) => Math.max(peaks[i]!, sum(each.map(anonymousMegabytes))));
  }, sampleMillis);
  return [
    ...(await measureLoad(cluster, nodeCount)),
    ...(cluster.servers.length > 1 ? await measureRecovery(cluster, () => ({ pids } = cluster)) : []),
    { title: 'peak server memory, MB', values: peaks },
    { title: 'nodes marked unready', values: [cluster.countReports('nodeUnready')] },
    { title: 'pods marked unready', values: [cluster.countReports('podUnready')] },
    { title: 'pods evicted', values: [cluster.countReports('podEvicted')] },
  ];
}

async function measureLoad(cluster: LargeCluster, nodeCount: number): Promise<readonly Figure[]> {
  const client = cluster.clientOn(must(cluster.servers.at(-1)));
  const termsBefore = cluster.servers.length > 1 ? await sumOfTerms(client) : undefined;
  const podCount = nodeCount * podsPerNode;
  const creation = await measureCpu(cluster, () => createWorkloads(client, nodeCount));
  console.error(`${podCount} pods are ready, idling`);
  await sleep(settleMillis);
  const idle = await measureCpu(cluster, () => sleep(idleMillis));
  const memory = cluster.pids.map((pids) => sum(pids.map(anonymousMegabytes)));
  const withFiles = cluster.pids.map((pids) => sum(pids.map((pid) => residentBytes(pid).total / 1e6)));
  console.error('replacing pods');
  const { items } = await listAllPages(client.resource({ ...pods, isPartial: true }));
  const churn = await measureCpu(cluster, () => measureChurn(cluster, items));
  return [
    { title: `${podCount} pods ready on ${nodeCount} nodes, s`, values: [creation.millis / 1000] },
    { title: 'server CPU per pod, ms', values: creation.cpu.map((millis) => millis / podCount) },
    { title: 'idle server CPU, % of a core', values: idle.percents },
    { title: 'idle server memory, MB', values: memory },
    { title: 'idle server memory with mapped files, MB', values: withFiles },
    { title: 'server CPU under churn, % of a core', values: churn.percents },
    { title: 'server CPU under churn, s', values: churn.cpu.map((millis) => millis / 1000) },
    { title: 'load generator in creation and churn, % of all CPU time', values: [creation.load, churn.load] },
    ...churn.result,
    ...(termsBefore === undefined
      ? []
      : [{ title: 'leader changes under load', values: [(await sumOfTerms(client)) - termsBefore] }]),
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
  // By this time, the new node controller has marked any node that it has lost.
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

/** Runs `work`, and returns its duration, each server's CPU milliseconds, and the load generator's percentage. */
async function measureCpu<T>(cluster: LargeCluster, work: () => Promise<T>) {
  const serverMillis = (): number[] => cluster.pids.map((pids) => sum(pids.map(cpuMillis)));
  const allMillis = (): number => cpuMillis(process.pid) + 1000 * sum(cluster.hosts.map(cpuSecondsOf));
  const [before, allBefore] = [serverMillis(), allMillis()];
  const startedAt = performance.now();
  const result = await work();
  const millis = performance.now() - startedAt;
  const cpu = serverMillis().map((each, i) => each - before[i]!);
  const load = 100 * (1 - sum(cpu) / (allMillis() - allBefore));
  return { result, millis, cpu, load, percents: cpu.map((each) => (100 * each) / millis) };
}

/** Returns a function that returns the seconds since this call. */
function startStopwatch(): () => number {
  const startedAt = performance.now();
  return () => (performance.now() - startedAt) / 1000;
}
