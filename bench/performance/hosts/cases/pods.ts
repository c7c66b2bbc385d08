import { setTimeout as sleep } from 'node:timers/promises';

import { createOsPlatform } from '../../../../src/platform/os/os-platform.ts';
import { measurePodStart } from '../../../scheduling/experiments/pods/pod-start.ts';
import { quantile } from '../../../scheduling/statistics/summary.ts';
import { residentBytes } from '../../etcd/processes.ts';
import { baselineCommand, compared } from '../baseline.ts';
import type { BenchCase } from '../bench-case.ts';
import { cpuSecondsOf } from '../host-cpu.ts';
import { clientOn, withStandardCluster, type StandardCluster } from '../standard-cluster.ts';

const atOnce = 100;
/** Time for the processes to finish starting, or cleaning up after the previous round. */
const settleMillis = 5_000;
const pod = { image: 'host', command: ['sleep', '1000'], schedulerName: 'default-scheduler' };

export const pods: BenchCase = {
  summary: `time from creation to Running for ${atOnce} pods at once on two agents, with the embedded runtime`,
  async measure(options) {
    const baseline = baselineCommand(options);
    const measure = (cluster: StandardCluster) => measureRounds(cluster, options.rounds);
    const other = baseline && (await withStandardCluster(options, measure, baseline));
    const own = await withStandardCluster(options, measure);
    return [
      ...compared({ title: `${atOnce} pods at once, p50, ms`, values: own.p50 }, other?.p50),
      ...compared({ title: `${atOnce} pods at once, p99, ms`, values: own.p99 }, other?.p99),
      ...compared(
        { title: 'start and deletion on all hosts, CPU s', values: own.cpuSeconds },
        other?.cpuSeconds,
      ),
      { title: 'server memory right afterwards, MB', values: own.serverMegabytes },
      { title: 'agent memory right afterwards, MB', values: own.agentMegabytes },
    ];
  },
};

async function measureRounds({ cluster, servers, agents }: StandardCluster, count: number) {
  const platform = createOsPlatform({ hostname: 'bench' });
  const client = await clientOn(cluster, servers[0]!);
  const totalCpuSeconds = (): number =>
    [...servers, ...agents].reduce((sum, host) => sum + cpuSecondsOf(host), 0);
  // The first pod waits until a node is Ready and the default service account exists.
  await sleep(settleMillis);
  await measurePodStart(platform, client, { ...pod, atOnce: 1 });
  const rounds: (readonly number[])[] = [];
  const cpuSeconds: number[] = [];
  while (rounds.length < count) {
    await sleep(settleMillis);
    const cpuBefore = totalCpuSeconds();
    const millis = await measurePodStart(platform, client, { ...pod, atOnce });
    if (millis.length < atOnce) throw new Error(`only ${millis.length} of ${atOnce} pods started`);
    rounds.push(millis);
    cpuSeconds.push(totalCpuSeconds() - cpuBefore);
  }
  const at = (share: number): readonly number[] => rounds.map((millis) => quantile(millis, share));
  const memoryOf = (hosts: typeof servers): readonly number[] =>
    hosts.map((host) => residentBytes(cluster.processOf(host).pid).total / 1e6);
  return {
    p50: at(0.5),
    p99: at(0.99),
    cpuSeconds,
    serverMegabytes: memoryOf(servers),
    agentMegabytes: memoryOf(agents),
  };
}
