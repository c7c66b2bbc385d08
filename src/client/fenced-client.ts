import type { ApiObject } from '../api/types/meta.ts';
import type { FencingToken } from '../api/meta/fencing-token.ts';
import { NetworkError } from '../platform/errors.ts';
import type { ApiClient, ResourceClient, ResourceRef } from './api-client.ts';

/**
 * Returns a client for work that must stop when a leadership term ends. After `signal` aborts, it sends
 * nothing, and its methods reject with NetworkError 'ABORTED'.
 *
 * The API server uses `token` to reject writes that were sent earlier but arrive late. Without a token they
 * are accepted, which is safe if no other process can become leader. Each request first waits for the promise
 * that `prepare` returns, if any.
 */
export function createFencedClient(
  unfenced: ApiClient,
  signal: AbortSignal,
  token: FencingToken | undefined,
  prepare: () => Promise<void> | undefined = () => undefined,
): ApiClient {
  const checkFence = async (): Promise<void> => {
    const prepared = prepare();
    if (prepared !== undefined) await prepared;
    if (signal.aborted) throw new NetworkError('ABORTED', 'leadership has ended');
  };
  const client = (token === undefined ? undefined : unfenced.withFencingToken?.(token)) ?? unfenced;
  return {
    async read(path, accept) {
      await checkFence();
      return client.read(path, accept);
    },
    resource<T extends ApiObject>(ref: ResourceRef<T>): ResourceClient<T> {
      const resource = client.resource(ref);
      const fenced =
        <A extends unknown[], R>(send: (...args: A) => Promise<R>) =>
        async (...args: A): Promise<R> => {
          await checkFence();
          return send(...args);
        };
      return {
        get: fenced((...args) => resource.get(...args)),
        list: fenced((...args) => resource.list(...args)),
        async *watch(options) {
          await checkFence();
          yield* resource.watch(options);
        },
        create: fenced((...args) => resource.create(...args)),
        update: fenced((...args) => resource.update(...args)),
        updateStatus: fenced((...args) => resource.updateStatus(...args)),
        patch: fenced((...args) => resource.patch(...args)),
        delete: fenced((...args) => resource.delete(...args)),
        async subresource<R>(...args: Parameters<ResourceClient<T>['subresource']>): Promise<R> {
          await checkFence();
          return resource.subresource<R>(...args);
        },
      };
    },
  };
}
