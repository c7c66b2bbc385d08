import { aggregatedDiscovery } from '../../../../src/api/meta/discovery.ts';
import { conflict, unknownResource } from '../../../../src/api/meta/errors.ts';
import { fencingTokenOf, type FencingToken } from '../../../../src/api/meta/fencing-token.ts';
import { apiVersionOf } from '../../../../src/api/meta/resource.ts';
import type { ApiList, ApiObject, WatchEvent } from '../../../../src/api/types/meta.ts';
import type { Binding } from '../../../../src/api/types/pod.ts';
import { bindPod } from '../../../../src/apiserver/subresources/binding.ts';
import { scaleViewOf } from '../../../../src/apiserver/subresources/scale.ts';
import { assert } from '../../../../src/base/assert.ts';
import type {
  ApiClient,
  ListOptions,
  ResourceClient,
  ResourceRef,
  WatchOptions,
} from '../../../../src/client/api-client.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { leases, pods } from '../../../../src/client/resources.ts';
import { freeze, type ApiModel } from './api-model.ts';
import type { Connection } from './connection.ts';

interface ClientOptions {
  readonly token?: FencingToken;
  readonly timeoutMillis?: number;
}

const verbOfMethod = { GET: 'get', POST: 'create', PUT: 'update' } as const;

/** Returns a client of the model that needs neither HTTP nor JSON. */
export function createModelClient(
  api: ApiModel,
  connection: Connection,
  options: ClientOptions = {},
): ApiClient {
  return {
    resource: (ref) => resourceClientOf(api, connection, ref, options),
    read: (key) =>
      connection.send({ target: 'paths', verb: 'get', key, isWrite: false }, () => readPath(api, key)),
    withFencingToken: (token) => createModelClient(api, connection, { ...options, token }),
    withTimeout: (timeoutMillis) => createModelClient(api, connection, { ...options, timeoutMillis }),
    withToken: () => createModelClient(api, connection, options),
  };
}

function resourceClientOf<T extends ApiObject>(
  api: ApiModel,
  connection: Connection,
  ref: ResourceRef<T>,
  { token, timeoutMillis }: ClientOptions,
): ResourceClient<T> {
  const keyIn = (namespace: string | undefined, name: string): string => {
    assert(!ref.namespaced || namespace !== undefined, () => `a namespace is required for ${ref.resource}`);
    return ref.namespaced ? `${namespace}/${name}` : name;
  };
  const send = async <B, R>(
    verb: string,
    key: string,
    given: B,
    perform: (body: B) => R,
    subresource?: string,
  ): Promise<R> => {
    const isWrite = !['get', 'list', 'watch'].includes(verb);
    const body = freeze(given);
    const request = { ref, target: ref.resource, verb, key, isWrite, subresource, body, timeoutMillis };
    const result = await connection.send(request, () => {
      if (isWrite && token !== undefined) checkFence(api, token);
      return perform(body);
    });
    const object = result as Partial<ApiObject> | undefined;
    if (object?.kind === ref.kind && object.metadata?.uid !== undefined)
      connection.received?.(ref, object as T, 'response');
    return result;
  };
  const update = (object: T, subresource?: string): Promise<T> =>
    send('update', keyOf(object), object, (body) => api.update(ref, body, subresource), subresource);
  return {
    get(name, namespace) {
      const key = keyIn(namespace, name);
      return send('get', key, undefined, () => api.get(ref, key));
    },
    async list(options = {}) {
      const handler = api.handlers.get(ref.group);
      if (handler)
        return send('list', options.namespace ?? '', options, () => handler(options, '') as ApiList<T>);
      const page = await send('list', options.namespace ?? '', options, () => listPage(api, ref, options));
      for (const item of page.items) connection.received?.(ref, item, 'list');
      return page;
    },
    async *watch(options) {
      await send('watch', options.namespace ?? '', undefined, () => void api.historyOf(ref));
      yield* watchEvents(api, connection, ref, options);
    },
    create(object, namespace = object.metadata?.namespace) {
      const key = keyIn(namespace, object.metadata?.name ?? object.metadata?.generateName ?? '');
      const handler = api.handlers.get(ref.resource);
      const metadata = { ...object.metadata, ...(ref.namespaced && { namespace: namespace! }) };
      return send('create', key, { ...object, metadata }, (body) =>
        handler ? (handler(body, key) as T) : api.create(ref, body),
      );
    },
    update: (object) => update(object),
    updateStatus: (object) => update(object, 'status'),
    patch(name, patch, { type, namespace, subresource, dryRun }) {
      assert(dryRun === undefined, 'the API model has no dry run');
      const key = keyIn(namespace, name);
      return send('patch', key, patch, (body) => api.patch(ref, key, body, subresource, type), subresource);
    },
    delete(name, options = {}) {
      assert(options.dryRun === undefined, 'the API model has no dry run');
      const key = keyIn(options.namespace, name);
      return send('delete', key, options, (body) => api.delete(ref, key, body));
    },
    subresource<R>(
      method: keyof typeof verbOfMethod,
      name: string,
      subresource: string,
      options: { namespace?: string; body?: unknown } = {},
    ) {
      const key = keyIn(options.namespace, name);
      const perform = (body: unknown): R =>
        serveSubresource(api, ref, key, subresource, body as T | undefined) as R;
      return send(verbOfMethod[method], key, options.body, perform, subresource);
    },
  };
}

function checkFence(api: ApiModel, token: FencingToken): void {
  const [namespace, name = ''] = token.split('/');
  const lease = api.find(leases, `${namespace}/${name}`);
  if (lease === undefined || fencingTokenOf(lease) !== token)
    throw conflict(leases, name, 'the write belongs to a leadership term that has ended');
}

function readPath(api: ApiModel, path: string): unknown {
  for (const [prefix, handler] of api.handlers) if (path.startsWith(prefix)) return handler(undefined, path);
  if (path !== '/api' && path !== '/apis') throw unknownResource();
  const resources = api.discovered?.map((ref) => api.historyOf(ref).resource) ?? api.resources;
  return aggregatedDiscovery(resources, path === '/api' ? 'api' : 'apis');
}

function serveSubresource(
  api: ApiModel,
  ref: ResourceRef<ApiObject>,
  key: string,
  name: string,
  body: ApiObject | undefined,
): unknown {
  const handler = api.handlers.get(`${ref.resource}/${name}`);
  if (handler !== undefined) return handler(body, key);
  const { scaling, subresources } = api.historyOf(ref).resource;
  if (!subresources.some((one) => one.name === name)) throw unknownResource();
  const object = api.get(ref, key);
  const scale = name === 'scale' && scaling !== undefined ? scaleViewOf(scaling) : undefined;
  if (body === undefined) return scale?.of(object) ?? object;
  api.checkPreconditions(ref, body.metadata, object);
  if (scale !== undefined) return scale.of(api.update(ref, scale.into(object, body)));
  if (name !== 'binding') return api.update(ref, body, name);
  const { target } = body as unknown as Binding;
  api.put(pods, bindPod(api.get(pods, key), target.name, body.metadata, api.wallMillis()));
  return undefined;
}

/** A continue token holds the list's revision and the offset of the next page. */
function listPage<T extends ApiObject>(api: ApiModel, ref: ResourceRef<T>, options: ListOptions): ApiList<T> {
  const [revision = api.revision, from = 0] = options.continue?.split('/').map(Number) ?? [];
  const all = api.historyOf(ref).list(options, revision);
  const to = from + (options.limit || all.length);
  return {
    apiVersion: apiVersionOf(ref),
    kind: `${ref.kind}List`,
    metadata: { resourceVersion: `${revision}`, ...(to < all.length && { continue: `${revision}/${to}` }) },
    items: all.slice(from, to).map((object) => present(ref, object)),
  };
}

/** A watch never times out, so that idle hours cost nothing. Faults end watches instead. */
async function* watchEvents<T extends ApiObject>(
  api: ApiModel,
  connection: Connection,
  ref: ResourceRef<T>,
  options: WatchOptions,
): AsyncGenerator<WatchEvent<T>> {
  const history = api.historyOf(ref);
  const matches = history.matcherOf(options);
  const { signal } = options;
  let next = history.indexAfter(Number(options.resourceVersion));
  let wake: ((error?: Error) => void) | undefined;
  let isIdle = false;
  const requestDelivery = (): void => {
    if (isIdle) connection.awaitDelivery(ref.resource, wake!);
    isIdle = false;
  };
  const onAbort = (): void => wake?.();
  const isOpen = (): boolean => signal?.aborted !== true;
  history.listeners.add(requestDelivery);
  signal?.addEventListener('abort', onAbort);
  try {
    while (isOpen()) {
      const error = await new Promise<Error | undefined>((resolve) => {
        wake = resolve;
        isIdle = true;
        if (next < history.changes.length) requestDelivery();
      });
      if (error !== undefined) throw error;
      if (!isOpen()) return;
      const { before, after, object } = history.changes[next++]!;
      const wasSelected = before !== undefined && matches(before);
      const isSelected = after !== undefined && matches(after);
      if (!wasSelected && !isSelected) continue;
      const type = isSelected ? (wasSelected ? 'MODIFIED' : 'ADDED') : 'DELETED';
      // A DELETED event has the last stored state that matched, with the revision of the change.
      const { resourceVersion } = object.metadata;
      const sent = isSelected
        ? object
        : freeze({ ...before!, metadata: { ...before!.metadata, resourceVersion } });
      connection.received?.(ref, sent, type);
      yield { type, object: present(ref, sent) };
    }
  } finally {
    history.listeners.delete(requestDelivery);
    signal?.removeEventListener('abort', onAbort);
  }
}

function present<T extends ApiObject>({ isPartial }: ResourceRef<T>, object: ApiObject): T {
  const { apiVersion, kind, metadata } = object;
  return (isPartial === true ? Object.freeze({ apiVersion, kind, metadata }) : object) as T;
}
