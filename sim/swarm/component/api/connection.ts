import type { ApiObject, WatchEvent } from '../../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';

/** A call from a component to the API or to another dependency. */
export interface Request {
  /** The plural name of a resource, `paths` for other API paths, or the name of a dependency such as `runtime`. */
  readonly target: string;
  /** `get`, `list`, `watch`, `create`, `update`, `patch` or `delete`, or the name of a dependency's method. */
  readonly verb: string;
  /** Identifies the object. For a creation with `generateName`, it ends with that prefix. */
  readonly key: string;
  /** Set for a call to a resource of the API. */
  readonly ref?: ResourceRef<ApiObject>;
  readonly isWrite: boolean;
  readonly subresource?: string | undefined;
  /** The object, the patch, the options of a deletion, or the arguments of a dependency's method. */
  readonly body?: unknown;
  /** How long a call that hangs takes to fail. Defaults to 60 seconds. */
  readonly timeoutMillis?: number | undefined;
}

/** What lies between a client and the API model. */
export interface Connection {
  /** Calls `perform` at most once. */
  send<T>(request: Request, perform: () => T): Promise<T>;
  /** Calls `deliver` when a watch may deliver its next event, or with the error that ends the watch. */
  awaitDelivery(resource: string, deliver: (error?: Error) => void): void;
  /** Called with each object just before the client receives it. */
  received?(
    ref: ResourceRef<ApiObject>,
    object: ApiObject,
    via: WatchEvent<ApiObject>['type'] | 'list' | 'response',
  ): void;
}
