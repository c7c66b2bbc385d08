/** The part `paths` of the case `failover`: faults that only the agents' probes can avoid. */

import { setTimeout as sleep } from 'node:timers/promises';

import type { Caller } from '../../../../sim/test-hosts/service-calls.ts';
import { runNft } from '../../../../sim/test-hosts/holder-faults.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { BenchOptions } from '../bench-case.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import type { Sample } from './faults.ts';
import { ServingCluster } from './serving-cluster.ts';

/** A fault lasts until no call has failed for this long, or until `faultMillisMax`. */
const quietMillis = 7000;
const faultMillisMax = 30_000;

export async function measurePodPaths(options: BenchOptions): Promise<readonly Sample[]> {
  const hosts = await TestHosts.create(4);
  const cluster = new ServingCluster(hosts, options);
  const [first, second, third] = cluster.servers as readonly [TestHost, TestHost, TestHost];
  const samples: Sample[] = [];
  /** The pods of all hosts but `victim` make calls, and `select` chooses those that count. */
  const measure = (
    title: string,
    victim: TestHost,
    inject: () => Promise<unknown>,
    select = (all: readonly Caller[]) => all,
  ) =>
    cluster.withClients(victim, async ({ inPods }) => {
      await waitUntil('no node is avoided', async () =>
        (await Promise.all(cluster.servers.map(usesAllPods))).every(Boolean),
      );
      const startedAt = Date.now();
      await inject();
      samples.push({
        [`${title}, until the last failed call, s`]: await measureOutage(select(inPods), startedAt),
      });
      console.error(samples.at(-1));
      await hosts.heal();
    });
  const measureFirewall = async (title: string, victim: TestHost, rules: string): Promise<void> => {
    const chain = `chain forward { type filter hook forward priority 0; ${rules}; }`;
    await measure(title, victim, () => runNft(victim, `table inet fault { ${chain}; }`));
    await runNft(victim, 'delete table inet fault');
  };
  try {
    await cluster.start();
    await measureFirewall(
      'a host forwards no new connections',
      third,
      'policy drop; ct state established accept',
    );
    await measureFirewall("packets to a host's pods are dropped", first, 'oifname drydock0 drop');
    await measure('two hosts are cut in one direction', first, () => hosts.cutOneWay(second, third));
    await measure('a host loses 30% of its packets', third, () =>
      hosts.lose(
        [
          [third, first],
          [third, second],
        ],
        30,
      ),
    );
    const crashTwo = () => Promise.all([second, third].map((host) => host.crash({ silently: true })));
    await measure('two of three hosts are lost', third, crashTwo, (all) => [must(all[0])]);
  } finally {
    await hosts.close();
  }
  return samples;
}

async function measureOutage(callers: readonly Caller[], since: number): Promise<number> {
  const lastFailure = (): number =>
    Math.max(
      since,
      ...callers.flatMap((each) => each.failuresSince(since)).map(({ startedAt }) => startedAt),
    );
  while (Date.now() < Math.min(lastFailure() + quietMillis, since + faultMillisMax)) await sleep(250);
  assert(lastFailure() > since, 'the fault failed no call');
  return (lastFailure() - since) / 1000;
}

async function usesAllPods(host: TestHost): Promise<boolean> {
  return /random mod 3 .*:8080/.test(await runNft(host, 'list table ip kube-proxy'));
}
