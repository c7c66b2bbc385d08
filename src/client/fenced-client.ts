import type { ApiObject } from '../api/types/meta.ts';
import type { FencingToken } from '../api/meta/fencing-token.ts';
import { NetworkError } from '../platform/errors.ts';
import type { ApiClient, ResourceClient, ResourceRef } from './api-client.ts';

/**
 * A client for work that must end with a turn of a leader. Once `signal` has aborted it sends nothing any more; its methods reject
 * with a NetworkError 'ABORTED' then. What was sent before and arrives later is refused by the API server; without `turn` it is not, for nobody else can lead.
 * `prepare` is waited for before anything is sent; undefined: there is nothing to wait for.
 */
export function createFencedClient(
  unfenced: ApiClient,
  signal: AbortSignal,
  turn: FencingToken | undefined,
  prepare: () => Promise<void> | undefined = () => undefined,
): ApiClient {
  const pass = async (): Promise<void> => {
    const prepared = prepare();
    if (prepared !== undefined) await prepared;
    if (signal.aborted) throw new NetworkError('ABORTED', 'leadership has ended');
  };
  const client = (turn === undefined ? undefined : unfenced.inTurn?.(turn)) ?? unfenced;
  return {
    async read(path, accept) {
      await pass();
      return client.read(path, accept);
    },
    resource<T extends ApiObject>(ref: ResourceRef<T>): ResourceClient<T> {
      const resource = client.resource(ref);
      const fenced =
        <A extends unknown[], R>(send: (...args: A) => Promise<R>) =>
        async (...args: A): Promise<R> => {
          await pass();
          return send(...args);
        };
      return {
        get: fenced((...args) => resource.get(...args)),
        list: fenced((...args) => resource.list(...args)),
        async *watch(options) {
          await pass();
          yield* resource.watch(options);
        },
        create: fenced((...args) => resource.create(...args)),
        update: fenced((...args) => resource.update(...args)),
        updateStatus: fenced((...args) => resource.updateStatus(...args)),
        patch: fenced((...args) => resource.patch(...args)),
        delete: fenced((...args) => resource.delete(...args)),
        async subresource<R>(...args: Parameters<ResourceClient<T>['subresource']>): Promise<R> {
          await pass();
          return resource.subresource<R>(...args);
        },
      };
    },
  };
}
