/** The faults of the case `failover`. Each returns its figures by title. */

import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

import { servingWebPods, spreadDeployment, type Caller } from '../../../../sim/test-hosts/service-calls.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { isPodReady } from '../../../../src/api/pods/state.ts';
import { must } from '../../../../src/base/assert.ts';
import { sum } from '../../../../src/base/lists.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { configMaps, deployments, endpointSlices, events, pods } from '../../../../src/client/resources.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { create } from '../large-cluster/workloads.ts';
import { callPoolService, countMoves } from './pool-service.ts';
import type { Clients, ServingCluster } from './serving-cluster.ts';

export type Sample = Readonly<Record<string, number>>;

const namespace = 'default';
const deployAfterMillis = 3000;
const partitionMillis = 15_000;

export async function cutPower(
  { hosted }: ServingCluster,
  host: TestHost,
  clients: Clients,
): Promise<Sample> {
  const { api, inPods, ofLoadBalancer, ofVirtualIp } = clients;
  const readRestarts = async () =>
    (await servingWebPods(api)).get(host.name)?.status?.containerStatuses?.[0]?.restartCount;
  const restartsBefore = must(await readRestarts());
  const cut = Promise.withResolvers<number>();
  const crashed = host.crash({ silently: true, onCut: () => cut.resolve(Date.now()) });
  const cutAt = await cut.promise;
  const secondsUntil = (time = Date.now()): number => (time - cutAt) / 1000;
  const metadata = { name: `after-${cutAt}`, namespace };
  const deploy = async (): Promise<number> => {
    await sleep(Math.max(0, cutAt + deployAfterMillis - Date.now()));
    await create(api, deployments, { metadata, spec: spreadDeployment(metadata.name, ['sleep', '600']) });
    await waitUntil('the new Deployment is ready', async () => {
      const { status } = await api.resource(deployments).get(metadata.name, namespace);
      return status?.readyReplicas === 3;
    });
    return secondsUntil();
  };
  const replace = async (): Promise<number> => {
    await waitUntil('three pods are ready on the other hosts', async () => {
      const { items } = await api.resource(pods).list({ namespace, labelSelector: 'app=web' });
      return items.filter((pod) => pod.spec.nodeName !== host.name && isPodReady(pod)).length === 3;
    });
    return secondsUntil();
  };
  const [writes, deploys, replaces] = await Promise.all([
    create(api, configMaps, { metadata }).then(() => secondsUntil()),
    deploy(),
    replace(),
    crashed,
  ]);
  await clients.settle();
  const lastFailure = (...callers: readonly Caller[]): number =>
    Math.max(
      cutAt,
      ...callers.flatMap((each) => each.failuresSince(cutAt)).map(({ startedAt }) => startedAt),
    );
  const downUntil = lastFailure(ofVirtualIp);
  const sample = {
    'power cut until a write succeeds, s': writes,
    'power cut until the last failed call from a pod, s': secondsUntil(lastFailure(...inPods)),
    'power cut until the last failed call to a load balancer, s': secondsUntil(lastFailure(ofLoadBalancer)),
    'power cut until a Deployment created 3 s later is ready, s': deploys,
    "power cut until the host's pod is ready elsewhere, s": replaces,
    'power cut until the virtual IP works, s': secondsUntil(
      ofVirtualIp.calls.find(({ startedAt }) => startedAt > downUntil)?.endedAt,
    ),
  };
  await api.resource(deployments).delete(metadata.name, { namespace });
  const bootedAt = Date.now();
  await host.boot();
  await hosted.launchServer(host).ready;
  await waitUntil("the host's pod serves again", async () => ((await readRestarts()) ?? 0) > restartsBefore);
  await waitUntil('the extra pod is gone', async () => (await listContainers(api)).length === 3);
  await clients.settle();
  return { ...sample, "calls failed by the host's return": countFailures(clients, bootedAt) };
}

export async function restart({ hosted }: ServingCluster, host: TestHost, clients: Clients): Promise<Sample> {
  const stoppedAt = Date.now();
  await hosted.processOf(host).stop();
  const startedAt = Date.now();
  await hosted.launchServer(host).ready;
  const millis = Date.now() - startedAt;
  await hosted.processOf(host).waitForOutput('kubelet started', 60_000);
  await clients.settle();
  return {
    'server restart until ready, ms': millis,
    'calls failed by a restart': countFailures(clients, stoppedAt),
  };
}

export async function partition(
  { hosts }: ServingCluster,
  host: TestHost,
  { api, settle }: Clients,
): Promise<Sample> {
  const before = await listContainers(api);
  await hosts.partition(host);
  await sleep(partitionMillis);
  await hosts.heal();
  await waitUntil('the node serves again', async () => (await servingWebPods(api)).size === 3);
  await waitUntil('the extra pod is gone', async () => (await listContainers(api)).length === 3);
  await settle();
  return { 'containers restarted by a partition of 15 s': await countEnded(api, before) };
}

/** Runs `loops` busy processes on the servers' hosts, where they compete with drydock. */
export async function saturate(
  cluster: ServingCluster,
  clients: Clients,
  loops: number,
  seconds: number,
): Promise<Sample> {
  const { api, ofVirtualIp } = clients;
  const ofPool = await callPoolService(cluster, api);
  const moves = await countMoves(api);
  const [suspicions, creations] = [
    await countEvents(api, 'NodeSuspect'),
    await countEvents(api, 'SuccessfulCreate'),
  ];
  const [before, startedAt] = [await listContainers(api), Date.now()];
  const idleMillis = (): number => sum(cpus().map(({ times }) => times.idle)) / cpus().length;
  const idleBefore = idleMillis();
  const busy = Array.from({ length: loops }, (_, i) =>
    cluster.servers[i % 3]!.start('sh', ['-c', 'while :; do :; done']),
  );
  let emptyCount = 0;
  let { resourceVersion } = (await api.resource(endpointSlices).list({ namespace })).metadata;
  // Each Service has one slice.
  while (Date.now() < startedAt + seconds * 1000) {
    for await (const { type, object } of api
      .resource(endpointSlices)
      .watch({ namespace, resourceVersion, timeoutSeconds: 10 })) {
      ({ resourceVersion } = object.metadata);
      if (type !== 'BOOKMARK' && !object.endpoints?.some(({ conditions }) => conditions?.ready)) emptyCount++;
    }
  }
  const idlePercent = (100 * (idleMillis() - idleBefore)) / (Date.now() - startedAt);
  await Promise.all([...busy, ofPool.process].map((each) => each.stop()));
  return {
    'saturated: idle CPU time, %': idlePercent,
    'saturated: Services without endpoints': emptyCount,
    'saturated: containers evicted or restarted': await countEnded(api, before),
    'saturated: suspicions': (await countEvents(api, 'NodeSuspect')) - suspicions,
    'saturated: extra pods': (await countEvents(api, 'SuccessfulCreate')) - creations,
    'saturated: failed calls to the Service': countFailures(clients, startedAt),
    'saturated: failed calls to the virtual IP': ofVirtualIp.failuresSince(startedAt).length,
    "saturated: failed calls to a pool's address": ofPool.failuresSince(startedAt).length,
    'saturated: moved addresses': (await countMoves(api)) - moves,
  };
}

function countFailures({ inPods, ofLoadBalancer }: Clients, since: number): number {
  return [...inPods, ofLoadBalancer].flatMap((each) => each.failuresSince(since)).length;
}

async function countEvents(api: ApiClient, reason: string): Promise<number> {
  const { items } = await api.resource(events).list({ fieldSelector: `reason=${reason}` });
  return sum(items.map(({ count = 1 }) => count));
}

async function listContainers(api: ApiClient): Promise<readonly string[]> {
  const { items } = await api.resource(pods).list({ namespace, labelSelector: 'app=web' });
  return items.map(
    ({ metadata, status }) =>
      `${metadata.uid} ${metadata.deletionTimestamp} ${status?.containerStatuses?.[0]?.restartCount}`,
  );
}

async function countEnded(api: ApiClient, before: readonly string[]): Promise<number> {
  const after = await listContainers(api);
  return before.filter((each) => !after.includes(each)).length;
}
