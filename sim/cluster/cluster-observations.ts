import { mapOf, textOf } from '../../src/api/formats/json.ts';
import type { ApiObject, WatchEvent } from '../../src/api/types/meta.ts';
import type { Binding } from '../../src/api/types/pod.ts';
import type { ApiClient, ResourceClient, ResourceRef } from '../../src/client/api-client.ts';
import { withOverrides, type EtcdClient } from '../../src/etcd/client/client.ts';
import type { ProxyBackend } from '../../src/proxy/proxy-backend.ts';
import type { Host } from '../engine/host.ts';
import type { FactSink, ObservationBus } from './observations.ts';

/** The component that uses an API client. */
export interface ClientUser {
  readonly host: string;
  readonly component: string;
}

/** Wraps an API client to report cache updates and bindings to the bus, without changing its behaviour. */
export function observeApiClient(
  client: ApiClient,
  bus: ObservationBus | undefined,
  user: ClientUser,
): ApiClient {
  return {
    read: (path, accept) => client.read(path, accept),
    withToken: (token) => observeApiClient(client.withToken?.(token) ?? client, bus, user),
    withFencingToken: (turn) => observeApiClient(client.withFencingToken?.(turn) ?? client, bus, user),
    withTimeout: (millis) => observeApiClient(client.withTimeout?.(millis) ?? client, bus, user),
    resource<T extends ApiObject>(ref: ResourceRef<T>): ResourceClient<T> {
      const resource = client.resource(ref);
      // These share the resource name of nodes, but have no versions and fill no cache.
      if (ref.kind === 'NodeMetrics') return resource;
      const informer = { ...user, resource: ref.resource };
      const cacheOf = (selection: Selection): string => {
        const { namespace, labelSelector, fieldSelector } = selection;
        const form = ref.isPartial === true ? 'metadata' : undefined;
        const parts = [namespace, labelSelector, fieldSelector, form].filter((part) => part !== undefined);
        return `${user.host} ${user.component} ${ref.resource}${parts.length === 0 ? '' : ` (${parts.join(' ')})`}`;
      };
      return {
        get: (...args) => resource.get(...args),
        list: (options = {}) => {
          const requested = options.continue === undefined && bus && { listedAtMillis: bus.nowMillis };
          return resource.list(options).then((list) => {
            const resourceVersion = Number(list.metadata.resourceVersion);
            // An informer replaces its cache after the last page.
            if ((list.metadata.continue ?? '') === '')
              bus?.emit({
                type: 'cache-moved',
                cache: cacheOf(options),
                informer,
                resourceVersion,
                relisted: true,
                ...requested,
              });
            return list;
          });
        },
        watch: (options) =>
          tapped(resource.watch(options), ({ object }) => {
            const resourceVersion = Number(object.metadata.resourceVersion);
            bus?.emit({
              type: 'cache-moved',
              cache: cacheOf(options),
              informer,
              resourceVersion,
              relisted: false,
            });
          }),
        create: (...args) => resource.create(...args),
        update: (...args) => resource.update(...args),
        updateStatus: (...args) => resource.updateStatus(...args),
        patch: (...args) => {
          if (user.component === 'kube-scheduler' && ref.resource === 'pods')
            bus?.emit({ type: 'pod-rejected', podUid: textOf(mapOf(mapOf(args[1])['metadata'])['uid']) });
          return resource.patch(...args);
        },
        delete: (...args) => resource.delete(...args),
        subresource: <R>(...args: Parameters<ResourceClient<T>['subresource']>) => {
          const response = resource.subresource<R>(...args);
          if (args[2] === 'binding') {
            const { metadata, target } = args[3]!.body as Binding;
            bus?.emit({ type: 'binding-sent', host: user.host, podUid: metadata.uid, node: target.name });
            response.catch(() => bus?.emit({ type: 'binding-failed', podUid: metadata.uid }));
          }
          return response;
        },
      };
    },
  };
}

/**
 * Wraps an API server's store client to report each list request to the bus, without changing its behaviour.
 */
export function observeStoreClient(etcd: EtcdClient, bus: ObservationBus, server: string): EtcdClient {
  return withOverrides(etcd, {
    range: (request) => {
      if (request.rangeEnd !== undefined && request.countOnly !== true)
        bus.emit({ type: 'store-listed', server });
      return etcd.range(request);
    },
  });
}

/** Wraps the backend of a proxy that is starting to report its changes, without changing its behaviour. */
export function observeProxy(backend: ProxyBackend, sink: FactSink | undefined, host: Host): ProxyBackend {
  const { name: node, epoch } = host;
  let awaitsSlowBackend = false;
  const isAlive = (): boolean => host.isUp && host.epoch === epoch;
  const pausedUntilMillis = (): number => (awaitsSlowBackend ? Infinity : host.pausedUntilMillis);
  sink?.emit({ type: 'proxy-changed', node, change: 'started', isAlive, pausedUntilMillis });
  return {
    apply: (change) => {
      sink?.emit({ type: 'proxy-changed', node, change, isAlive, pausedUntilMillis });
      if (!host.points.backends.has('proxy')) return backend.apply(change);
      awaitsSlowBackend = true;
      return backend.apply(change).finally(() => (awaitsSlowBackend = false));
    },
    close: () => {
      sink?.emit({ type: 'proxy-changed', node, change: 'stopped', isAlive, pausedUntilMillis });
      return backend.close();
    },
  };
}

type Selection = Pick<
  NonNullable<Parameters<ResourceClient<ApiObject>['list']>[0]>,
  'namespace' | 'labelSelector' | 'fieldSelector'
>;

function tapped<T extends ApiObject>(
  events: AsyncIterable<WatchEvent<T>>,
  tap: (event: WatchEvent<T>) => void,
): AsyncIterable<WatchEvent<T>> {
  return {
    [Symbol.asyncIterator]() {
      const inner = events[Symbol.asyncIterator]();
      return {
        next: () =>
          inner.next().then((result) => {
            if (result.done !== true) tap(result.value);
            return result;
          }),
        return: () => inner.return?.() ?? Promise.resolve({ done: true, value: undefined }),
      };
    },
  };
}
