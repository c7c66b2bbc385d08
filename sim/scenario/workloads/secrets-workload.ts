import { ApiError } from '../../../src/api/meta/status.ts';
import { must } from '../../../src/base/assert.ts';
import { secrets } from '../../../src/client/resources.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { actorsNamed, type Workload, type WorkloadContext } from './workload.ts';
import { uniqueSecretPrefix } from '../../checks/checkers/store/secrets-encrypted.ts';

/** Clients that create, update, delete and read the same Secrets. */
export interface SecretsWorkload {
  readonly clients: number;
  readonly count: number;
}

const namespace = 'default';
const pauseMillis = 150;
const countSchema = { type: 'integer', minimum: 1, maximum: 100 };

export const secretsWorkload: Workload = {
  name: 'secrets',
  schema: objectSchema({ clients: countSchema, count: countSchema }, ['clients', 'count']),
  actors: (value) => {
    const { clients, count } = value as SecretsWorkload;
    return actorsNamed('secret-client', clients, (platform, context) =>
      useSecrets(platform, context, count),
    ).map((actor) => ({ ...actor, groups: ['system:masters'] }));
  },
};

async function useSecrets(
  { clock, random, hostname: client }: Platform,
  { apiClient, bus, stopped }: WorkloadContext,
  count: number,
): Promise<void> {
  const resource = must(apiClient).resource(secrets);
  while (!stopped()) {
    await clock.sleep(random.float() * 2 * pauseMillis);
    const name = `${uniqueSecretPrefix}${random.integer(count)}`;
    const data = { value: random.bytes(6).toBase64() };
    try {
      const { items } = await resource.list({ namespace, fieldSelector: `metadata.name=${name}` });
      const [secret] = items;
      if (secret === undefined) {
        await resource.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, data });
        continue;
      }
      for (const read of [secret, await resource.get(name, namespace)])
        bus.emit({
          type: 'secret-read',
          client,
          name,
          revision: Number(read.metadata.resourceVersion),
          data: read.data,
        });
      await (random.integer(6) === 0
        ? resource.delete(name, { namespace })
        : resource.update({ ...secret, data }));
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      bus.emit({ type: 'secret-request-failed', client, name, message: error.message });
    }
  }
}
