import type { FencingToken } from '../api/meta/fencing-token.ts';
import type { ApiList, ApiObject, NewObject, WatchEvent } from '../api/types/meta.ts';
import type { Address } from '../platform/network.ts';

/**
 * client/ is how every component talks to the API server. It follows client-go's design and names, depends
 * only on `api` and `platform`, and knows nothing about the store. A process has one ApiClient.
 *
 * Invariants:
 * - C1: a write is sent at most once per call. Only reads are retried on another server.
 * - C2: an Informer's cache only moves forward in resourceVersion, or is replaced by a relist. Other work
 *   runs during a long replacement, as in client-go, and sees each object in either its old or its new state.
 * - C3: a WorkQueue key is processed by at most one worker at a time.
 * - C4: returned objects are never modified, because they can be shared with other callers and the API server.
 */

/** Identifies an API resource, such as `{ group: '', version: 'v1', resource: 'pods', namespaced: true }`. */
export interface ResourceRef<T extends ApiObject> {
  readonly group: string;
  readonly version: string;
  /** The plural name, as it appears in the path. */
  readonly resource: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** Whether lists and watches return only object metadata (PartialObjectMetadata). */
  readonly isPartial?: boolean;
  /** A phantom property that carries `T`. */
  readonly type?: T;
}

export interface ListOptions {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly limit?: number;
  readonly continue?: string;
  readonly resourceVersion?: string;
}

export interface WatchOptions {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** The watch starts after this version. */
  readonly resourceVersion: string;
  readonly timeoutSeconds?: number;
  readonly signal?: AbortSignal;
}

/**
 * `merge` is RFC 7386, `json` is RFC 6902, and `strategic` is Kubernetes' strategic merge patch. `apply` is
 * server-side apply, which creates the object if needed.
 */
export type PatchType = 'merge' | 'json' | 'strategic' | 'apply';

/** What happens to an object's dependents when it is deleted. If unset, the server's default applies. */
export type PropagationPolicy = 'Background' | 'Foreground' | 'Orphan';

/** A typed client for one resource. Methods reject with ApiError or NetworkError. */
export interface ResourceClient<T extends ApiObject> {
  /** Gets an object. With resourceVersion '0', the server may return a stale version from its cache. */
  get(name: string, namespace?: string, options?: Pick<ListOptions, 'resourceVersion'>): Promise<T>;
  list(options?: ListOptions): Promise<ApiList<T>>;
  /**
   * Watches for changes until the server ends the watch or `signal` aborts. Throws ApiError 'Expired' if the
   * resourceVersion is too old.
   */
  watch(options: WatchOptions): AsyncIterable<WatchEvent<T>>;
  create(object: NewObject<T>, namespace?: string): Promise<T>;
  update(object: T): Promise<T>;
  updateStatus(object: T): Promise<T>;
  patch(
    name: string,
    patch: unknown,
    options: {
      type: PatchType;
      namespace?: string;
      subresource?: string;
      fieldManager?: string;
      dryRun?: 'All';
    },
  ): Promise<T>;
  delete(
    name: string,
    options?: {
      namespace?: string;
      gracePeriodSeconds?: number;
      uid?: string;
      resourceVersion?: string;
      propagationPolicy?: PropagationPolicy;
      dryRun?: 'All';
    },
  ): Promise<void>;
  /** Sends a request to a subresource, such as `pods/web/binding`. */
  subresource<R>(
    method: 'GET' | 'POST' | 'PUT',
    name: string,
    subresource: string,
    options?: { namespace?: string; body?: unknown },
  ): Promise<R>;
}

export interface ApiClient {
  resource<T extends ApiObject>(ref: ResourceRef<T>): ResourceClient<T>;
  /** Gets a non-resource path as JSON. Rejects with ApiError or NetworkError. */
  read(path: string, accept?: string): Promise<unknown>;
  /** Returns a client that authenticates only with a bearer token. `token` is called for each request. */
  withToken?(token: () => string): ApiClient;
  /**
   * Returns a client whose writes carry a fencing token. Once that leadership term has ended, the server
   * rejects them with a Conflict, however late they arrive.
   */
  withFencingToken?(token: FencingToken): ApiClient;
  /**
   * A client with another request timeout, for leases. It shares the choice of server with this client, so a
   * lease renewal that times out also moves this client's watches to the next server.
   */
  withTimeout?(timeoutMillis: number): ApiClient;
  /** Lengthens a timeout while the servers are slow, for a request to them that does not use this client. */
  adaptTimeout?(timeoutMillis: number): number;
  /** Ends all requests and watches on the servers that are lost, and continues with `next`. */
  leaveServers?(isLost: (server: Address) => boolean, next: Address): void;
}
