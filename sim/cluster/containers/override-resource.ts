import type { ApiObject, WatchEvent } from '../../../src/api/types/meta.ts';
import type { ApiClient, ResourceClient, ResourceRef } from '../../../src/client/api-client.ts';

/** Returns a client in which `override` replaces some of the methods for one resource. */
export function overrideResource<T extends ApiObject>(
  client: ApiClient,
  target: ResourceRef<T>,
  override: (resource: ResourceClient<T>) => Partial<ResourceClient<T>>,
): ApiClient {
  return overrideResources(client, (resource, ref) =>
    ref.group === target.group && ref.resource === target.resource && ref.isPartial === target.isPartial
      ? (override(resource as ResourceClient<T>) as Partial<ResourceClient<ApiObject>>)
      : undefined,
  );
}

/** What a client sends with each request. */
export interface Credentials {
  readonly token?: () => string;
  readonly fencingToken?: string;
}

/** Returns a client in which `override` replaces some of the methods for any resource. */
export function overrideResources(
  client: ApiClient,
  override: (
    resource: ResourceClient<ApiObject>,
    ref: ResourceRef<ApiObject>,
    credentials: Credentials,
  ) => Partial<ResourceClient<ApiObject>> | undefined,
  credentials: Credentials = {},
): ApiClient {
  return {
    read: (path, accept) => client.read(path, accept),
    withTimeout: (millis) => overrideResources(client.withTimeout?.(millis) ?? client, override, credentials),
    withToken: (token) =>
      overrideResources(client.withToken?.(token) ?? client, override, { ...credentials, token }),
    withFencingToken: (token) =>
      overrideResources(client.withFencingToken?.(token) ?? client, override, {
        ...credentials,
        fencingToken: token,
      }),
    resource<R extends ApiObject>(ref: ResourceRef<R>): ResourceClient<R> {
      const resource = client.resource(ref);
      const methods = override(resource, ref, credentials) as Partial<ResourceClient<R>> | undefined;
      if (methods === undefined) return resource;
      return {
        get: (...args) => resource.get(...args),
        list: (...args) => resource.list(...args),
        watch: (...args) => resource.watch(...args),
        create: (...args) => resource.create(...args),
        update: (...args) => resource.update(...args),
        updateStatus: (...args) => resource.updateStatus(...args),
        patch: (...args) => resource.patch(...args),
        delete: (...args) => resource.delete(...args),
        subresource: (...args) => resource.subresource(...args),
        ...methods,
      };
    },
  };
}

/** Returns a client that passes each object of one resource through `map` when it is read. */
export function mapReads<T extends ApiObject>(
  client: ApiClient,
  target: ResourceRef<T>,
  map: (object: T, isDeleted: boolean) => T,
): ApiClient {
  const mapEvent = (event: WatchEvent<T>): WatchEvent<T> =>
    event.type === 'BOOKMARK' ? event : { ...event, object: map(event.object, event.type === 'DELETED') };
  return overrideResource(client, target, (resource) => ({
    get: (...args) => resource.get(...args).then((object) => map(object, false)),
    list: (options) =>
      resource.list(options).then((list) => ({ ...list, items: list.items.map((item) => map(item, false)) })),
    watch: (options) => ({
      [Symbol.asyncIterator]() {
        const events = resource.watch(options)[Symbol.asyncIterator]();
        return {
          next: () =>
            events.next().then((next) => (next.done === true ? next : { value: mapEvent(next.value) })),
          return: () => events.return?.() ?? Promise.resolve({ done: true, value: undefined }),
        };
      },
    }),
  }));
}
