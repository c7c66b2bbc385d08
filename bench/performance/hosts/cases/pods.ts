import { setTimeout as sleep } from 'node:timers/promises';

import { createOsPlatform } from '../../../../src/platform/os/os-platform.ts';
import { measurePodStart } from '../../../scheduling/experiments/pods/pod-start.ts';
import { quantile } from '../../../scheduling/statistics/summary.ts';
import { residentBytes } from '../../etcd/processes.ts';
import type { BenchCase } from '../bench-case.ts';
import { clientOn, withStandardCluster } from '../standard-cluster.ts';

const atOnce = 100;
/** Time for the processes to finish starting, or cleaning up after the previous round. */
const settleMillis = 5_000;
const pod = { image: 'host', command: ['sleep', '1000'], schedulerName: 'default-scheduler' };

export const pods: BenchCase = {
  summary: `time from creation to Running for ${atOnce} pods at once on two agents, with the embedded runtime`,
  measure: (options) =>
    withStandardCluster(options, async ({ cluster, servers, agents }) => {
      const platform = createOsPlatform({ hostname: 'bench' });
      const client = await clientOn(cluster, servers[0]!);
      // The first pod waits until a node is Ready and the default service account exists.
      await sleep(settleMillis);
      await measurePodStart(platform, client, { ...pod, atOnce: 1 });
      const rounds: (readonly number[])[] = [];
      while (rounds.length < options.rounds) {
        await sleep(settleMillis);
        const millis = await measurePodStart(platform, client, { ...pod, atOnce });
        if (millis.length < atOnce) throw new Error(`only ${millis.length} of ${atOnce} pods started`);
        rounds.push(millis);
      }
      const at = (share: number): readonly number[] => rounds.map((millis) => quantile(millis, share));
      const memoryOf = (hosts: typeof servers): readonly number[] =>
        hosts.map((host) => residentBytes(cluster.processOf(host).pid).total / 1e6);
      return [
        { title: `${atOnce} pods at once, p50, ms`, values: at(0.5) },
        { title: `${atOnce} pods at once, p99, ms`, values: at(0.99), atMost: 4000 },
        { title: 'server memory right afterwards, MB', values: memoryOf(servers) },
        { title: 'agent memory right afterwards, MB', values: memoryOf(agents) },
      ];
    }),
};
