import { isMap, listOf, mapOf, setOwn } from '../../../src/api/formats/json.ts';
import { badRequest } from '../../../src/api/meta/errors.ts';
import { apiVersionOf } from '../../../src/api/meta/resource.ts';
import { strategicMerge } from '../../../src/api/patch/strategic-merge-patch.ts';
import { canonicalize } from '../../../src/api/schema/canonical.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { checkUid } from '../../../src/apiserver/registry/object-version.ts';
import type { Registry } from '../../../src/apiserver/registry/registry.ts';
import { asObjectOf } from '../../../src/apiserver/requests/body.ts';
import { parseListOptions, resourceVersionOf } from '../../../src/apiserver/requests/list-options.ts';
import type { ApiClient, ListOptions } from '../../../src/client/api-client.ts';
import { overrideResources } from '../containers/override-resource.ts';
import { sendDirectly, type Caller, type DirectRequest } from './direct-request.ts';
import { watchCache } from './direct-watch.ts';

/** No client applies a status or an object that a component created, so their fields need no owners. */
const unowned = { owners: 'given' } as const;
const ofStatus = { ...unowned, scope: 'status', subresource: 'status' } as const;

/**
 * Wraps a component's client, so that its frequent requests call the registry, which still admits, validates and
 * fences them. All others, and those for which the caller has no route, go through `client`.
 */
export function directClient(client: ApiClient, caller: Caller): ApiClient {
  return overrideResources(client, (whole, ref, credentials) => {
    const send = <T>(request: DirectRequest<T>): Promise<T> | undefined =>
      sendDirectly(caller, credentials, ref, request);
    const scoped = (namespace: string | undefined) => (ref.namespaced ? namespace : undefined);
    const [apiVersion, { kind }] = [apiVersionOf(ref), ref];
    const present = (object: ApiObject): ApiObject =>
      ref.isPartial === true ? { kind, apiVersion, metadata: object.metadata } : object;
    const parse = ({ resource }: Registry, options: ListOptions, verb: 'list' | 'watch') => {
      const query = new URLSearchParams();
      for (const [key, value] of Object.entries(options)) if (value !== undefined) query.set(key, `${value}`);
      return parseListOptions(query, resource, { namespace: scoped(options.namespace) }, verb);
    };
    const put = (body: ApiObject, status?: typeof ofStatus) => {
      const place = { name: body.metadata.name, namespace: scoped(body.metadata.namespace) };
      return send({
        ...place,
        method: 'PUT',
        subresource: status?.subresource,
        body,
        async run(registry, options) {
          const known = registry.peek(place.namespace, place.name);
          const sent = decode(registry, copy(body, known), place, known);
          const next = (current: ApiObject | undefined): ApiObject => {
            checkUid(registry.resource, sent.metadata, current);
            return sent;
          };
          const all = {
            ...options,
            ...(status ?? { mayCreate: registry.resource.strategy.allowCreateOnUpdate }),
          };
          return (await registry.update(place.namespace, place.name, next, all)).object.clientObject;
        },
      });
    };
    return {
      get: (name, namespace, options) =>
        send({
          method: 'GET',
          name,
          namespace,
          run: async (registry) =>
            (await registry.read(scoped(namespace), name, resourceVersionOf(options?.resourceVersion)))
              .clientObject,
        }) ?? whole.get(name, namespace, options),
      list: (options = {}) =>
        send({
          method: 'GET',
          namespace: options.namespace,
          async run(registry) {
            const { revision, objects, continueToken } = await registry.list(
              parse(registry, options, 'list'),
            );
            const metadata = {
              resourceVersion: `${revision}`,
              ...(continueToken && { continue: continueToken }),
            };
            const items = objects.map((object) => present(object.clientObject));
            return { apiVersion, kind: `${kind}List`, metadata, items };
          },
        }) ?? whole.list(options),
      async *watch(options) {
        const { signal, ...query } = options;
        const route = Number(options.resourceVersion) > 0 ? caller.routeTo(ref, 'WATCH') : undefined;
        if (route === undefined) return yield* whole.watch(options);
        const revision = yield* watchCache(route, parse(route.registry, query, 'watch'), present, signal);
        if (signal?.aborted !== true) yield* whole.watch({ ...options, resourceVersion: `${revision}` });
      },
      create: (body, namespace = body.metadata.namespace) =>
        send({
          method: 'POST',
          namespace,
          body,
          async run(registry, options) {
            const sent = decode(registry, copy(body), { namespace: scoped(namespace) });
            return (await registry.create(sent, scoped(namespace), { ...options, ...unowned })).clientObject;
          },
        }) ?? whole.create(body, namespace),
      update: (body) => put(body) ?? whole.update(body),
      updateStatus: (body) => put(body, ofStatus) ?? whole.updateStatus(body),
      patch(name, body, given) {
        const { type, subresource, dryRun } = given;
        if (type !== 'strategic' || subresource !== 'status' || dryRun) return whole.patch(name, body, given);
        const place = { name, namespace: scoped(given.namespace) };
        const run: DirectRequest<ApiObject>['run'] = async (registry, options) => {
          const patch = mapOf(copy(body));
          const next = (current: ApiObject | undefined): ApiObject => {
            const merged = strategicMerge(mapOf(current), patch, registry.resource.schema);
            if (!merged.ok) throw badRequest(merged.error.message);
            return decode(registry, merged.value, place, current);
          };
          return (await registry.update(place.namespace, name, next, { ...options, ...ofStatus })).object
            .clientObject;
        };
        return send({ ...place, method: 'PATCH', subresource, body, run }) ?? whole.patch(name, body, given);
      },
    };
  });
}

/** Returns what the API server would decode from a body. The parts that it shares with `known` are canonical. */
function decode(
  { resource }: Registry,
  body: unknown,
  place: Parameters<typeof asObjectOf>[2],
  known?: ApiObject,
): ApiObject {
  const canonical = canonicalize(body, resource.schema, known && mapOf(known));
  if (!canonical.ok) throw badRequest(canonical.error);
  return asObjectOf(resource, canonical.value.value, place) as ApiObject;
}

/** Copies a value as JSON would, because its sender may change it. Parts of `stored` are immutable, and are shared. */
function copy(value: unknown, stored?: unknown): unknown {
  if (value === stored) return value;
  if (Array.isArray(value)) return value.map((item, i) => copy(item, listOf(stored)[i]));
  if (!isMap(value)) return value;
  const result = {};
  for (const key in value)
    if (value[key] !== undefined) setOwn(result, key, copy(value[key], mapOf(stored)[key]));
  return result;
}
