import { withCondition, type Condition } from '../../api/meta/conditions.ts';
import { listOf, mapOf } from '../../api/formats/json.ts';
import { applyConfiguration } from '../../api/managed/apply.ts';
import type { Writer } from '../../api/managed/tracking.ts';
import type { Struct } from '../../api/schema/schema.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { assert } from '../../base/assert.ts';
import type { Platform } from '../../platform/platform.ts';
import { ChangeSignal } from '../custom-resources/change-signal.ts';
import { Retries } from '../registry/retries.ts';
import type { Registries } from '../registry/registries.ts';
import type { Registry } from '../registry/registry.ts';
import { writerOf } from '../registry/writer.ts';
import { ownWrites } from '../requests/write-options.ts';
import type { FlowSchema } from './flow-schema.ts';
import { finish } from '../../base/sliced.ts';

const retryMillis = 1000;
const writing = {
  ...ownWrites,
  fieldManager: 'api-priority-and-fairness-config-consumer-v1',
  scope: 'status',
  subresource: 'status',
  owners: 'given',
} as const;

/**
 * Maintains each FlowSchema's `Dangling` condition, which reports whether its priority level exists, until
 * `signal` aborts.
 */
export async function reconcileSchemaStatus(
  platform: Platform,
  registries: Registries,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = platform;
  const [schemas, levels] = ['flowschemas', 'prioritylevelconfigurations'].map((name) => {
    const resource = registries.find('flowcontrol.apiserver.k8s.io', 'v1', name);
    return resource && registries.of(resource);
  });
  if (schemas === undefined || levels === undefined) return;
  const changes = [new ChangeSignal(schemas.cache), new ChangeSignal(levels.cache)];
  for (const each of changes) signal.addEventListener('abort', () => each.stop(), { once: true });
  const retries = new Retries(platform, retryMillis);
  while (!signal.aborted) {
    try {
      await Promise.all([schemas.waitUntilReady(), levels.waitUntilReady()]);
      for (const each of changes) each.begin();
      await writeAll(schemas, levels, clock.wallMillis());
      retries.succeeded();
      await Promise.race(changes.map((each) => each.next()));
    } catch (error) {
      await clock.sleep(retries.failed('failed to write the status of FlowSchemas, retrying', error), signal);
    }
  }
}

async function writeAll(schemas: Registry, levels: Registry, nowMillis: number): Promise<void> {
  const { resource } = schemas;
  const writer = writerOf(resource, resource, writing, nowMillis);
  const known = new Set(levels.cachedObjects().map(({ metadata }) => metadata.name));
  const withStatus = (object: ApiObject | undefined): ApiObject => {
    const schema = object as FlowSchema;
    const level = schema.spec.priorityLevelConfiguration.name;
    return withApplied(schema, dangling(level, known.has(level)), resource.schema, writer);
  };
  const write = async (schema: ApiObject): Promise<void> => {
    if (withStatus(schema) !== schema)
      await schemas.update(undefined, schema.metadata.name, withStatus, writing);
  };
  await Promise.all(schemas.cachedObjects().map(write));
}

/** Applies the condition with server-side apply. Returns `object` itself if it already has the condition. */
function withApplied(object: ApiObject, condition: Condition, struct: Struct, writer: Writer): ApiObject {
  const before = mapOf(mapOf(object)['status']);
  const after = withCondition(before, condition, writer.time);
  if (after === before) return object;
  const conditions = listOf(after['conditions']).filter((one) => mapOf(one)['type'] === condition.type);
  const result = finish(applyConfiguration(mapOf(object), { status: { conditions } }, struct, writer, true));
  assert(result.ok, 'a forced apply cannot conflict');
  return result.value as unknown as ApiObject;
}

function dangling(level: string, exists: boolean): Condition {
  const reference = `This FlowSchema references the PriorityLevelConfiguration object named "${level}"`;
  return exists
    ? { type: 'Dangling', status: 'False', reason: 'Found', message: `${reference} and it exists` }
    : {
        type: 'Dangling',
        status: 'True',
        reason: 'NotFound',
        message: `${reference} but there is no such object`,
      };
}
