import { describe, expect, it } from 'vitest';

import { Cluster } from '../../../sim/cluster/cluster.ts';
import { World } from '../../../sim/engine/world.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import { ApiError } from '../../../src/api/meta/status.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ApiClient, ResourceClient } from '../../../src/client/api-client.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { mutated, mutationsOf, type Mutation } from '../../api/specimens/mutations.ts';
import { specimenOf, specimens, type Specimen } from '../../api/specimens/specimens.ts';
import { shareOf } from '../../thorough.ts';
import { engine } from '../engine/engine.ts';

const stride = 79;
const startMillis = 5000;
/** Time for the controllers, scheduler, kubelet and proxy to process an object. */
const settleMillis = 300;

const template = {
  metadata: { labels: { app: 'a' } },
  spec: { containers: [{ name: 'a', image: 'host', command: ['pause'] }] },
};
/** Unlike the pod among the specimens, this one can be scheduled. */
const plainPod = specimenOf({ apiVersion: 'v1', kind: 'Pod', ...template }, 'plain-pod');
/** Objects that the specimens select or reference, or that select them. */
const neighbours = [
  { apiVersion: 'apps/v1', kind: 'Deployment', spec: { selector: { matchLabels: { app: 'a' } }, template } },
  { apiVersion: 'v1', kind: 'Service', spec: { selector: { app: 'a' }, ports: [{ port: 80 }] } },
].map((object) => specimenOf(object, 'a'));

/**
 * Every component must tolerate any object that the API server accepts, or it would crash again after each
 * restart.
 */
describe('no component crashes on a mutation of', () => {
  it.each([...specimens, plainPod])('$name', async (specimen) => {
    const world = new World({ seed: 1, engine });
    const cluster = new Cluster(world, {
      servers: 1,
      agents: 1,
      release: 'newer',
      settings: {},
      observer: undefined,
      timing: 'default',
    });
    const operator = world.addHost('operator', {
      identity: { user: 'operator', groups: ['system:masters'] },
    });
    const mutations = mutationsOf(specimen.object, specimen.resource.schema).filter(isModest);
    let latest: Mutation | undefined;
    let isDone = false;
    cluster.boot();
    operator.boot(async (platform) => {
      const client = cluster.apiClient(platform, 'operator');
      await platform.clock.sleep(startMillis);
      for (const each of neighbours)
        await resourceOf(client, each).create(each.object as unknown as ApiObject, 'default');
      for (const [index, mutation] of shareOf(mutations, stride).entries()) {
        latest = mutation;
        await exercise(resourceOf(client, specimen), renamed(specimen, index), mutation, platform.clock);
      }
      isDone = true;
    });
    const { failure, reason } = await world.run({ until: () => isDone, forMillis: 3_600_000 });
    if (failure !== undefined)
      throw new Error(`${failure.host} crashed on ${JSON.stringify(latest)}`, { cause: failure.error });
    expect(reason).toBe('until');
  });
});

/** Excludes large replica counts, which are slow and cover nothing new. */
function isModest({ path, value }: Mutation): boolean {
  return !(/^spec.*(replicas|parallelism)$/i.test(path.join()) && Number(value) > 1);
}

function resourceOf(client: ApiClient, { resource }: Specimen): ResourceClient<ApiObject> {
  return client.resource(resource);
}

/**
 * Gives the object a unique name, because the previous one may still exist. Names with dots are significant
 * and are kept.
 */
function renamed({ name, object }: Specimen, index: number): object {
  return name.includes('.')
    ? object
    : { ...object, metadata: { ...mapOf(object['metadata']), name: `${name}-${index}` } };
}

/** Creates the mutated object, lets the cluster process it, and deletes it. */
async function exercise(
  client: ResourceClient<ApiObject>,
  object: object,
  mutation: Mutation,
  clock: Clock,
): Promise<void> {
  const created = await unlessRejected(client.create(mutated(object, mutation) as ApiObject, 'default'));
  if (created === undefined) return;
  const { name, namespace = '' } = created.metadata;
  if (mutation.path[0] === 'status') {
    await unlessRejected(
      client.patch(name, mutated({}, mutation), { type: 'merge', namespace, subresource: 'status' }),
    );
  }
  await clock.sleep(settleMillis);
  await unlessRejected(
    client.delete(name, { namespace, gracePeriodSeconds: 0, propagationPolicy: 'Background' }),
  );
}

async function unlessRejected<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return undefined;
  }
}
