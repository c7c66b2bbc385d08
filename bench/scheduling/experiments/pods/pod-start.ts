import { isPodTerminating } from '../../../../src/api/pods/state.ts';
import { isApiError } from '../../../../src/api/meta/status.ts';
import type { NewObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { pods } from '../../../../src/client/resources.ts';
import { createInformer } from '../../../../src/client/shared-informer.ts';
import type { Platform } from '../../../../src/platform/platform.ts';

const waitMillisMax = 300_000;

export interface PodStartOptions {
  /** The number of pods that are created concurrently. */
  readonly atOnce: number;
  readonly image: string;
  readonly command: readonly string[];
  readonly schedulerName: string;
}

/**
 * Creates pods and returns, in ascending order, the milliseconds from each create request until the pod is
 * observed Running. The pods are deleted afterwards.
 */
export async function measurePodStart(
  platform: Platform,
  client: ApiClient,
  { atOnce, image, command, schedulerName }: PodStartOptions,
): Promise<readonly number[]> {
  const { clock } = platform;
  const startedAt = new Map<string, number>();
  const durations = new Map<string, number>();
  const informer = createInformer(client, platform, pods, { labelSelector: 'drydock.dev/bench=pods' });
  const recordRunning = ({ metadata: { name }, status }: Pod): void => {
    const since = startedAt.get(name);
    if (status?.phase === 'Running' && since !== undefined && !durations.has(name))
      durations.set(name, clock.monotonicMillis() - since);
  };
  informer.addHandler({ added: recordRunning, updated: (_before, pod) => recordRunning(pod) });
  const stop = new AbortController();
  const watching = informer.run(stop.signal);
  await informer.waitForSync(stop.signal);
  const podClient = client.resource(pods);
  const remove = (name: string): Promise<unknown> =>
    podClient.delete(name, { namespace: 'default' }).catch(ignoreNotFound);
  const names = Array.from({ length: atOnce }, (_, i) => `bench-${Math.round(clock.wallMillis())}-${i}`);
  try {
    await Promise.all(
      names.map(async (name) => {
        startedAt.set(name, clock.monotonicMillis());
        await podClient.create({
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name, namespace: 'default', labels: { 'drydock.dev/bench': 'pods' } },
          spec: {
            schedulerName,
            terminationGracePeriodSeconds: 1,
            containers: [{ name: 'main', image, command }],
          },
        } as NewObject<Pod>);
      }),
    );
    const deadline = clock.monotonicMillis() + waitMillisMax;
    while (durations.size < atOnce && clock.monotonicMillis() < deadline) await clock.sleep(20);
  } finally {
    await Promise.all(names.map(remove));
    // A create request that timed out may still take effect, so delete until no pod is left.
    for (let left = informer.lister.list(); left.length > 0; left = informer.lister.list()) {
      const late = left.find((pod) => !isPodTerminating(pod));
      if (late !== undefined) await remove(late.metadata.name);
      await clock.sleep(50);
    }
    stop.abort();
    await watching;
  }
  return [...durations.values()].sort((a, b) => a - b);
}

/** Ignores NotFound, because a retried delete may find that the first attempt succeeded. */
function ignoreNotFound(error: unknown): void {
  if (!isApiError(error, 'NotFound')) throw error;
}
