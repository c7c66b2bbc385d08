/** The parts `addresses` and `unfit-holders` of the case `failover`: faults of the holder of a load balancer's address. */

import { setTimeout as sleep } from 'node:timers/promises';

import { findHolders, holderFaults } from '../../../../sim/test-hosts/holder-faults.ts';
import { servingWebPods } from '../../../../sim/test-hosts/service-calls.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { assert } from '../../../../src/base/assert.ts';
import type { BenchOptions } from '../bench-case.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import type { Sample } from './faults.ts';
import { callPoolService, poolAddress } from './pool-service.ts';
import { ServingCluster } from './serving-cluster.ts';

/** The agents avoid a node for up to 12 s after a fault. */
const recoveryMillis = 15_000;

export async function measureAddresses(options: BenchOptions): Promise<readonly Sample[]> {
  await using hosts = await TestHosts.create(4, { init: 'systemd' });
  const cluster = new ServingCluster(hosts, options);
  const api = await cluster.start({ usesSystemd: true });
  await waitUntil('each node has a serving pod', async () => (await servingWebPods(api)).size === 3);
  const caller = await callPoolService(cluster, api);
  const measure = async (title: string, stop: (host: TestHost) => Promise<void>): Promise<Sample> => {
    const host = await cluster.findHolder(`drydock-virtual-ip-${poolAddress}`);
    const startedAt = Date.now();
    await stop(host);
    const stoppedAt = Date.now();
    await waitUntil('calls succeed', () => caller.isSteadySince(stoppedAt));
    await host.boot();
    await waitUntil(
      'the server has started',
      async () => (await host.run('systemctl', ['is-active', 'drydock-server'])).code === 0,
    );
    const bootedAt = Date.now();
    await waitUntil('calls succeed', () => caller.isSteadySince(bootedAt));
    const times = caller.failuresSince(startedAt).map((call) => call.startedAt);
    const sample = {
      [`${title}: failed calls`]: times.length,
      [`${title}: first to last failed call, s`]:
        times.length === 0 ? 0 : (Math.max(...times) - Math.min(...times)) / 1000,
    };
    console.error(host.name, sample);
    return sample;
  };
  return [
    await measure("an address's holder loses power", (host) => host.crash({ silently: true })),
    await measure("an address's holder reboots", shutDown),
  ];
}

export async function measureUnfitHolders(options: BenchOptions): Promise<readonly Sample[]> {
  await using hosts = await TestHosts.create(4);
  const cluster = new ServingCluster(hosts, options);
  const samples: Sample[] = [];
  const api = await cluster.start();
  const waitForPods = () =>
    waitUntil('each node has a serving pod', async () => (await servingWebPods(api)).size === 3);
  await waitForPods();
  const caller = await callPoolService(cluster, api);
  for (const [name, inject] of Object.entries(holderFaults)) {
    if (samples.length > 0) await sleep(recoveryMillis).then(waitForPods);
    const host = await cluster.findHolder(`drydock-virtual-ip-${poolAddress}`);
    const startedAt = Date.now();
    const clear = await inject(hosts, host);
    // A connection succeeds without large packets, so calls also count as failed until the address has moved.
    const others = cluster.servers.filter((each) => each !== host);
    await waitUntil('the address has moved', async () => (await findHolders(others, poolAddress)).length > 0);
    const movedAt = Date.now();
    await waitUntil('calls succeed', () => caller.isSteadySince(movedAt));
    const recoveredAt = Math.max(movedAt, ...caller.failuresSince(startedAt).map((call) => call.startedAt));
    samples.push({
      [`an address's holder loses its ${name}: until calls recover, s`]: (recoveredAt - startedAt) / 1000,
    });
    console.error(host.name, samples.at(-1));
    await clear();
  }
  return samples;
}

async function shutDown(host: TestHost): Promise<void> {
  const shutdown = host.start('sh', ['-ec', 'systemctl start shutdown.target; sync -f /var/lib']);
  assert((await shutdown.exited) === 0, () => `failed to shut ${host.name} down: ${shutdown.output}`);
  await host.crash({ silently: true });
}
