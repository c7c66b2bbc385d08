import type { Resource } from '../../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { assertionNameSchema } from '../../checks/assertions/assertion.ts';
import {
  bytesRangeSchema,
  durationRangeSchema,
  millisBounds,
  byteBounds,
  sampleBytes,
  sampleMillis,
  stepRandom,
} from '../../cluster/input/ranges.ts';
import type { ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import { labelsSchema, objectSchema, type ValueOf } from '../../cluster/input/schema.ts';
import { LoadClients, type LoadOptions } from '../../cluster/load/load-clients.ts';
import { LoadTally } from '../../cluster/load/load-tally.ts';
import type { EffectResult } from '../effects.ts';
import type { SimulatedAction } from './action.ts';
import { serverCommand } from './footprint.ts';

type Template = Omit<NewObject<ApiObject>, 'metadata'> & Partial<Pick<NewObject<ApiObject>, 'metadata'>>;

export interface RawApiLoad extends Omit<ValueOf<typeof loadSchema>, 'create' | 'update'> {
  readonly create?: Template;
  readonly update?: Template;
}

interface Prepared {
  readonly load: RawApiLoad;
  readonly resource: Resource;
}

const text = { type: 'string', minLength: 1 } as const;
const templateSchema = {
  type: 'object',
  properties: { apiVersion: text, kind: text, metadata: { type: 'object' } },
  required: ['apiVersion', 'kind'],
  description: 'an object such as {apiVersion: v1, kind: ConfigMap}',
};
const loadSchema = objectSchema(
  {
    name: assertionNameSchema,
    list: text,
    create: templateSchema,
    update: templateSchema,
    namespace: text,
    'label-selector': text,
    'field-selector': text,
    size: bytesRangeSchema,
    every: durationRangeSchema,
    for: durationRangeSchema,
    timeout: durationRangeSchema,
    clients: { type: 'integer', minimum: 1, maximum: 1000 },
    'per-pod': labelsSchema,
    user: text,
    groups: { type: 'array', items: text },
  },
  ['name', 'every'],
);
const paddingAnnotation = 'drydock.dev/padding';
/** All annotations of an object may have 256 KiB. */
const paddingKibMax = 250;
const durationMillisMax = 24 * 3_600_000;
const nodeVariable = '$(NODE_NAME)';

/** `api-load: {name: agent, list: pods, every: 100ms, for: 1m}` starts API clients, which run in the background. */
export const apiLoad: SimulatedAction<RawApiLoad, Prepared> = {
  name: 'api-load',
  ...serverCommand,
  schema: {
    ...loadSchema,
    description: '{name: agent, list: pods, every: 100ms, for: 1m}',
  },
  roles: () => [],
  prepare(load, scope) {
    if (scope.isStoreOnly) return err('requires API servers; set `servers: 1` and `agents: 0` in cluster');
    const [problem] = problemsOf(load);
    if (problem !== undefined) return err(problem);
    const resource = resourceOf(load, scope);
    if (!resource.ok) return resource;
    if (load.namespace !== undefined && !resource.value.namespaced)
      return err(`has a namespace, but ${resource.value.resource} have none; remove it`);
    return ok({ load, resource: resource.value });
  },
  perform({ load, resource }, context) {
    const random = stepRandom('api-load', load, context);
    const template = load.create ?? load.update;
    const paddingBytes = sampleBytes(load.size ?? '0B', random);
    const forMillis = load.for === undefined ? Infinity : sampleMillis(load.for, random);
    const tally = new LoadTally(load.name, template !== undefined, context.world.now + forMillis);
    context.state.apiLoads.push(tally);
    const options: LoadOptions = {
      clients: load['per-pod'] ?? load.clients ?? 1,
      user: load.user,
      groups: load.groups ?? [],
      everyMillis: sampleMillis(load.every, random),
      timeoutMillis: sampleMillis(load.timeout ?? '60s', random),
      writtenBytes: template === undefined ? 0 : JSON.stringify(template).length + paddingBytes,
      send:
        template === undefined ? listerOf(load, resource) : writerOf(load, resource, template, paddingBytes),
    };
    const clients = new LoadClients(options, tally, context);
    clients.start();
    return { hosts: [], effect: () => effectOf(clients, tally), faults: [] };
  },
};

function* problemsOf(load: RawApiLoad): Iterable<string> {
  if (['list', 'create', 'update'].filter((verb) => verb in load).length !== 1)
    yield 'needs exactly one of list, create and update';
  for (const key of 'list' in load ? ['size'] : ['label-selector', 'field-selector'])
    if (key in load)
      yield `has ${key}, which does not apply to a ${'list' in load ? 'list' : 'write'}; remove it`;
  if ('clients' in load && 'per-pod' in load) yield 'has both clients and per-pod; remove one';
  if ('groups' in load && !('user' in load)) yield 'has groups without a user; add `user`';
  if (load['field-selector']?.includes(nodeVariable) === true && !('per-pod' in load))
    yield `uses ${nodeVariable}, but its clients run on no node; add \`per-pod\``;
  for (const key of ['every', 'for', 'timeout'] as const) {
    if (load[key] === undefined) continue;
    const [low, high] = millisBounds(load[key]);
    if (low < 1 || low > high || high > durationMillisMax)
      yield `has ${key}: ${load[key]}; expected a duration or an ascending range from 1ms to 24h`;
  }
  if (Math.max(...byteBounds(load.size ?? '0B')) > paddingKibMax * 1024)
    yield `has size: ${load.size}; expected at most ${paddingKibMax}KiB`;
}

function resourceOf(
  { list, create, update }: RawApiLoad,
  { catalog: { kinds } }: ScenarioScope,
): Result<Resource, string> {
  const template = create ?? update;
  if (template !== undefined) {
    const found = kinds.resourceOf({ metadata: {}, ...template });
    return found.ok
      ? found
      : err(
          `writes ${template.kind} of ${template.apiVersion}, which is not served; correct it, or add its CustomResourceDefinition`,
        );
  }
  const found = kinds.named(list!);
  return found === undefined
    ? err(
        `lists the unknown kind ${list}; use a name that kubectl accepts${suggestion(list!, kinds.singularNames)}`,
      )
    : ok(found);
}

function listerOf(load: RawApiLoad, resource: Resource): LoadOptions['send'] {
  const { namespace, 'label-selector': labelSelector, 'field-selector': fields } = load;
  return (api, { host }) =>
    api.resource(resource).list({
      ...(namespace !== undefined && { namespace }),
      ...(labelSelector !== undefined && { labelSelector }),
      ...(fields !== undefined && { fieldSelector: fields.replaceAll(nodeVariable, host) }),
    });
}

function writerOf(
  load: RawApiLoad,
  resource: Resource,
  template: Template,
  paddingBytes: number,
): LoadOptions['send'] {
  const { metadata = {} } = template;
  const place = resource.namespaced ? { namespace: load.namespace ?? metadata.namespace ?? 'default' } : {};
  return (api, { client, request }) => {
    // The annotation differs each time, because the API server does not store an update that changes nothing.
    const annotations = {
      ...metadata.annotations,
      [paddingAnnotation]: `${request}`.padEnd(paddingBytes, '.'),
    };
    const named = (name: string) => ({ ...template, metadata: { ...metadata, ...place, name, annotations } });
    if ('create' in load)
      return api.resource(resource).create(named(`${metadata.name ?? load.name}-${request}`));
    const name = metadata.name ?? `${load.name}-${client}`;
    return api
      .resource(resource)
      .patch(name, named(name), { type: 'apply', fieldManager: 'api-load', ...place });
  };
}

function effectOf({ started }: LoadClients, { counts, lastError, wasReset }: LoadTally): EffectResult {
  if (counts.succeeded + counts.rejected > 0 || wasReset) return true;
  if (started === 0) return 'no pod with the labels of `per-pod` was running';
  if (counts.requests === 0) return 'the run or the period ended before the first request';
  // An overloaded server may not have responded to any request yet.
  return counts.failed === 0 || `every request failed: ${lastError}`;
}
