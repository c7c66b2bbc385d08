import type { ApiObject, NewObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { inParallel } from '../../../../src/base/parallel.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { namespaces, nodes, pods } from '../../../../src/client/resources.ts';
import { createInformer } from '../../../../src/client/shared-informer.ts';
import { isApiError } from '../../../../src/api/meta/status.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { throughputOf, type Throughput } from './throughput.ts';
import type { PerfWorkload } from './workloads.ts';

/** The number of concurrent requests, which is enough to saturate an API server. */
const inFlightMax = 64;
const sampleMillis = 1000;
/** If no pod is bound for this long, the remaining pods are considered unschedulable. */
const quietMillis = 10_000;

/**
 * Measures scheduling throughput through an API server to which a scheduler is connected. Pods are created as
 * fast as the API server accepts them. `scale` multiplies all counts.
 */
export async function measureCluster(
  platform: Platform,
  client: ApiClient,
  workload: PerfWorkload,
  scale: number,
): Promise<Throughput> {
  const { clock } = platform;
  const count = (full: number): number => Math.ceil(full * scale);
  const bound = new Set<string>();
  const informer = createInformer(client, platform, pods);
  const recordBinding = ({ metadata: { uid }, spec }: Pod): void => {
    if (spec.nodeName !== undefined) bound.add(uid);
  };
  informer.addHandler({ added: recordBinding, updated: (_before, pod) => recordBinding(pod) });
  const stop = new AbortController();
  const watching = informer.run(stop.signal);

  const nodeClient = client.resource(nodes);
  const nodeCount = count(workload.nodeCount);
  const churn = async (i: number): Promise<void> => {
    const node = await nodeClient.create(withoutServerFields(workload.node(nodeCount + i)));
    await nodeClient.delete(node.metadata.name);
  };
  const createPods = (total: number, pod: (index: number) => Pod): Promise<void> =>
    inParallel([...Array(total).keys()], inFlightMax, async (i) => {
      await client.resource(pods).create(withoutServerFields(pod(i)));
      if (workload.churnEvery !== undefined && i % workload.churnEvery === 0) await churn(i);
    });
  /** Waits until `wanted` pods are bound or binding stops making progress. */
  const settle = async (wanted: number, everySample: () => void): Promise<void> => {
    let [last, lastAt] = [bound.size, clock.monotonicMillis()];
    while (bound.size < wanted && clock.monotonicMillis() - lastAt < quietMillis) {
      await clock.sleep(sampleMillis / 10);
      everySample();
      if (bound.size > last) [last, lastAt] = [bound.size, clock.monotonicMillis()];
    }
  };

  const [firstCount, podCount] = [count(workload.firstCount), count(workload.podCount)];
  const somePods = [...(firstCount > 0 ? [workload.first(0)] : []), workload.pod(0)];
  for (const name of new Set(somePods.map(({ metadata }) => metadata.namespace ?? '')))
    await ensureNamespace(client, name);
  await inParallel(
    [...Array(nodeCount).keys()],
    inFlightMax,
    async (i) => void (await nodeClient.create(withoutServerFields(workload.node(i)))),
  );
  await createPods(firstCount, workload.first);
  await settle(firstCount, () => {});

  const before = bound.size;
  const startedMillis = clock.monotonicMillis();
  let [sampleAt, sampleBound] = [startedMillis, before];
  let endedMillis = startedMillis;
  const rates: number[] = [];
  const sample = (): void => {
    const now = clock.monotonicMillis();
    if (bound.size > sampleBound) endedMillis = now;
    if (now - sampleAt < sampleMillis) return;
    if (bound.size > sampleBound) rates.push(((bound.size - sampleBound) * 1000) / (now - sampleAt));
    [sampleAt, sampleBound] = [now, bound.size];
  };
  await Promise.all([createPods(podCount, workload.pod), settle(before + podCount, sample)]);
  stop.abort();
  await watching;
  return throughputOf(rates, ((bound.size - before) * 1000) / Math.max(1, endedMillis - startedMillis));
}

async function ensureNamespace(client: ApiClient, name: string): Promise<void> {
  try {
    await client.resource(namespaces).create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
  }
}

/** Removes the metadata that the API server sets. */
function withoutServerFields<T extends ApiObject>({ metadata, ...object }: T): NewObject<T> {
  const { uid: _uid, resourceVersion: _version, creationTimestamp: _time, ...rest } = metadata;
  return { ...object, metadata: rest } as unknown as NewObject<T>;
}
