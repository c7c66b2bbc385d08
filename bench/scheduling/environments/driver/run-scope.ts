import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ApiClient, ResourceClient, ResourceRef } from '../../../../src/client/api-client.ts';

/** The key of the label and the taint that mark the objects of a run. The value is the run's namespace. */
export const runLabel = 'drydock.dev/bench-run';

/** What separates the objects of one run from everything else on its API server. */
export interface RunScope {
  /** The namespace of the run's pods, which also identifies the run. */
  readonly namespace: string;
  /** Prepended to node names, so that they do not collide with those of an existing cluster. */
  readonly nodePrefix: string;
  readonly schedulerName: string;
}

/** The scope on an API server that has no other users. */
export const privateScope: RunScope = {
  namespace: 'drydock-bench',
  nodePrefix: '',
  schedulerName: 'default-scheduler',
};

export function labelSelectorOf({ namespace }: RunScope): string {
  return `${runLabel}=${namespace}`;
}

/**
 * Returns a client that lists and watches only the nodes and pods of the run. A scheduler that uses it neither counts
 * the capacity of other nodes nor preempts other pods. `onWatch` receives the resource of each watch that starts.
 */
export function scopedClient(
  client: ApiClient,
  scope: RunScope,
  onWatch: (resource: string) => void,
): ApiClient {
  const selections = new Map([
    ['nodes', { labelSelector: labelSelectorOf(scope) }],
    ['pods', { namespace: scope.namespace }],
  ]);
  const scoped = (derived: ApiClient | undefined): ApiClient =>
    scopedClient(derived ?? client, scope, onWatch);
  return {
    read: (path, accept) => client.read(path, accept),
    withFencingToken: (token) => scoped(client.withFencingToken?.(token)),
    withTimeout: (timeoutMillis) => scoped(client.withTimeout?.(timeoutMillis)),
    resource<T extends ApiObject>(ref: ResourceRef<T>): ResourceClient<T> {
      const resource = client.resource(ref);
      const selection = selections.get(ref.resource);
      if (selection === undefined) return resource;
      return {
        list: (options) => resource.list({ ...options, ...selection }),
        watch(options) {
          onWatch(ref.resource);
          return resource.watch({ ...options, ...selection });
        },
        get: (...all) => resource.get(...all),
        create: (...all) => resource.create(...all),
        update: (object) => resource.update(object),
        updateStatus: (object) => resource.updateStatus(object),
        patch: (...all) => resource.patch(...all),
        delete: (...all) => resource.delete(...all),
        subresource: <R>(...all: Parameters<ResourceClient<T>['subresource']>) =>
          resource.subresource<R>(...all),
      };
    },
  };
}
