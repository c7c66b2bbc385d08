import { isApiError } from '../../../src/api/meta/status.ts';
import type { ConfigMap } from '../../../src/api/types/core.ts';
import { must } from '../../../src/base/assert.ts';
import type { ResourceClient } from '../../../src/client/api-client.ts';
import { configMaps } from '../../../src/client/resources.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { Random } from '../../../src/platform/random.ts';
import { admittedLabels } from './api-admission.ts';
import { ignoreExpectedErrors } from './api-errors.ts';
import type { WorkloadContext } from './workload.ts';

const namespace = 'default';
const names = 3;
/** The clients of a round start within this time, which is about that of a write. */
const spreadMillis = 4;

/**
 * Runs clients that act on one counter at the same instant. They increment it with every kind of conditional write,
 * or delete it and reuse its name at once. They share a host, so that they agree on the start of a round.
 */
export async function runRacers(
  platform: Platform,
  context: WorkloadContext,
  racers: number,
  pauseMillis: number,
): Promise<void> {
  const { clock, random, hostname } = platform;
  const clients = Array.from({ length: racers }, (_, i) => must(context.connectApi)(i).resource(configMaps));
  while (!context.stopped()) {
    const name = `raced-${random.integer(names)}`;
    const act = async (maps: ResourceClient<ConfigMap>, client: string): Promise<void> => {
      await clock.sleep(spreadMillis * random.float());
      const { metadata } = await write(maps, name, random);
      context.bus.emit({ type: 'api-wrote', client, revision: Number(metadata.resourceVersion) });
    };
    await Promise.all(clients.map((maps, i) => ignoreExpectedErrors(() => act(maps, `${hostname}/${i}`))));
    await clock.sleep(2 * pauseMillis * random.float());
  }
}

async function write(maps: ResourceClient<ConfigMap>, name: string, random: Random): Promise<ConfigMap> {
  const fresh = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, namespace, labels: admittedLabels },
    data: { count: '1' },
  };
  let map: ConfigMap;
  try {
    map = await maps.get(name, namespace, random.integer(2) === 0 ? { resourceVersion: '0' } : {});
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return maps.create(fresh);
  }
  const { uid, resourceVersion } = map.metadata;
  const count = map.data?.['count'];
  const data = { count: String(Number(count) + 1) };
  const type = (['update', 'merge', 'strategic', 'json', 'json', 'delete'] as const)[random.integer(6)]!;
  switch (type) {
    case 'update':
      return maps.update({ ...map, data });
    case 'merge':
    case 'strategic':
      return maps.patch(name, { metadata: { resourceVersion }, data }, { type, namespace });
    case 'json': {
      // Without a resourceVersion, the server must repeat the test whenever it retries after a conflict.
      const path = '/data/count';
      const patch = [
        { op: 'test', path, value: count },
        { op: 'replace', path, value: data.count },
      ];
      return maps.patch(name, patch, { type, namespace });
    }
    case 'delete':
      await maps.delete(name, { namespace, ...[{}, { uid }, { resourceVersion }][random.integer(3)] });
      return maps.create(fresh);
  }
}
