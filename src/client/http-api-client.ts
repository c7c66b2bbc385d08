import { assert } from '../base/assert.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../base/bytes.ts';
import { JsonValues } from '../base/json-values.ts';
import type { Sliced } from '../base/sliced.ts';
import { urlComponent } from '../base/percent.ts';
import { fencingTokenHeader } from '../api/meta/fencing-token.ts';
import { apiVersionOf } from '../api/meta/resource.ts';
import { ApiError } from '../api/meta/status.ts';
import type { Status, StatusReason } from '../api/meta/status.ts';
import { PodDeduplicator } from '../api/pods/deduplicator.ts';
import type { Clock } from '../platform/clock.ts';
import { runInSlices } from '../platform/step-pacer.ts';
import type { ApiList, ApiObject, NewObject, WatchEvent } from '../api/types/meta.ts';
import type { HttpRequest, HttpRequestOptions } from '../platform/http.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type {
  ApiClient,
  ListOptions,
  PatchType,
  PropagationPolicy,
  ResourceClient,
  ResourceRef,
  WatchOptions,
} from './api-client.ts';
import { parseJson, parseJsonLines } from './json-lines.ts';
import { listSliceBytes, parseList } from './list-parser.ts';
import { readAll, ServerPool } from './server-pool.ts';
import type { BufferedResponse } from './server-pool.ts';

export interface ApiClientOptions {
  /**
   * The API servers, in order of preference. The client stays with one until it fails. A function may return
   * a different list over time.
   */
  readonly servers: readonly Address[] | (() => readonly Address[]);
  readonly tls: 'mutual' | 'none';
  /**
   * Calls an API server that runs in this process without a connection. The client then returns the objects of that
   * server's watch cache, which must not be modified. Defaults to false.
   */
  readonly isInProcess?: boolean;
  readonly userAgent: string;
  /**
   * Returns the bearer token for each request, or an empty string for none. It is sent in addition to any
   * certificate.
   */
  readonly token?: () => string;
  /** Headers for every request, such as those of impersonation. */
  readonly headers?: Headers;
  /**
   * How long a response may be idle before the request fails. Defaults to 60 seconds, the API server's own
   * timeout.
   */
  readonly requestTimeoutMillis?: number;
  /**
   * How long a watch may be idle before it is aborted. Defaults to 90 seconds, because bookmarks arrive every
   * minute.
   */
  readonly watchIdleMillis?: number;
}

/** Creates an ApiClient over `platform.network.http`. It holds no connection or timer while idle. */
export function createApiClient(platform: Platform, options: ApiClientOptions): ApiClient {
  const poolOf = (tls: HttpRequestOptions['tls']): ServerPool =>
    new ServerPool(platform, {
      servers: options.servers,
      tls,
      isInProcess: options.isInProcess === true,
      userAgent: options.userAgent,
      watchIdleMillis: options.watchIdleMillis ?? 90_000,
    });
  const { userAgent } = options;
  const clientWith = (route: Route, extraHeaders: Headers, token: () => string): ApiClient => {
    const plain = { accept: 'application/json', 'user-agent': userAgent, ...extraHeaders };
    const headers = (): Headers => {
      const bearer = token();
      return bearer === '' ? plain : { ...plain, authorization: `Bearer ${bearer}` };
    };
    return {
      resource: <T extends ApiObject>(ref: ResourceRef<T>) => new HttpResourceClient<T>(route, ref, headers),
      async read(path, accept = 'application/json') {
        const request = { method: 'GET', path, headers: { ...headers(), accept }, body: emptyBytes };
        return decodeResponse(await route.pool.exchange(request, true, route.timeoutMillis));
      },
      withFencingToken: (fencingToken) =>
        clientWith(route, { ...extraHeaders, [fencingTokenHeader]: fencingToken }, token),
      withToken: (other) =>
        clientWith(
          { ...route, pool: poolOf(options.tls === 'none' ? 'none' : 'unnamed') },
          extraHeaders,
          other,
        ),
      adaptTimeout: (timeoutMillis) => route.pool.withFloor(timeoutMillis),
      leaveServers: (isLost, next) => route.pool.leave(isLost, next),
      withTimeout: (timeoutMillis) => clientWith({ ...route, timeoutMillis }, extraHeaders, token),
    };
  };
  const timeoutMillis = options.requestTimeoutMillis ?? requestTimeoutMillisDefault;
  return clientWith(
    { pool: poolOf(options.tls), clock: platform.clock, timeoutMillis },
    options.headers ?? {},
    options.token ?? (() => ''),
  );
}

const requestTimeoutMillisDefault = 60_000;

/** Where a client sends its requests, and how long it waits for each. */
interface Route {
  readonly pool: ServerPool;
  readonly clock: Clock;
  readonly timeoutMillis: number;
}

const patchContentTypes: Readonly<Record<PatchType, string>> = {
  merge: 'application/merge-patch+json',
  json: 'application/json-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  // JSON is valid YAML.
  apply: 'application/apply-patch+yaml',
};

/** The headers that are sent with every request. */
type Headers = Readonly<Record<string, string>>;

type Query = Readonly<Record<string, string | number | boolean | undefined>>;

class HttpResourceClient<T extends ApiObject> implements ResourceClient<T> {
  readonly #pool: ServerPool;
  readonly #clock: Clock;
  readonly #timeoutMillis: number;
  readonly #ref: ResourceRef<T>;
  readonly #headers: () => Headers;
  #deduplicator: PodDeduplicator | undefined;

  constructor({ pool, clock, timeoutMillis }: Route, ref: ResourceRef<T>, headers: () => Headers) {
    this.#pool = pool;
    this.#clock = clock;
    this.#timeoutMillis = timeoutMillis;
    this.#ref = ref;
    this.#headers = headers;
  }

  async get(name: string, namespace?: string, options?: Pick<ListOptions, 'resourceVersion'>): Promise<T> {
    return (await this.#exchange('GET', this.#path({ namespace, name }, options))) as T;
  }

  async list(options: ListOptions = {}): Promise<ApiList<T>> {
    const { namespace, ...query } = options;
    const request = this.#readRequest(this.#path({ namespace }, query), 'PartialObjectMetadataList');
    const response = await this.#pool.exchange(request, true, this.#timeoutMillis);
    return await runInSlices(this.#clock, `decode ${this.#ref.resource}`, this.#decodeList(response));
  }

  *#decodeList(response: BufferedResponse): Sliced<ApiList<T>> {
    const { status, body } = response;
    const isLong = status === 200 && body.length > listSliceBytes;
    const list = (isLong ? yield* parseList(body) : decodeResponse(response)) as ApiList<T>;
    const items: T[] = [];
    // kube-apiserver encodes the items of an empty metadata list as null.
    for (const item of (list.items as readonly T[] | null) ?? []) {
      const object = this.#withTypeMeta(item);
      if (!(body instanceof JsonValues)) this.#deduplicate(object);
      items.push(object);
      yield;
    }
    return { ...list, items };
  }

  #deduplicate(parsed: ApiObject): void {
    (this.#deduplicator ??= new PodDeduplicator()).deduplicate(parsed);
  }

  async *watch(options: WatchOptions): AsyncGenerator<WatchEvent<T>, void> {
    const { namespace, signal, ...query } = options;
    const path = this.#path({ namespace }, { ...query, watch: true, allowWatchBookmarks: true });
    const request = this.#readRequest(path, 'PartialObjectMetadata');
    const { status, body } = await this.#pool.open(request, signal, this.#timeoutMillis);
    if (status !== 200) throw apiErrorOf(status, decodeUtf8(await readAll({ body })));
    const lines = parseJsonLines(body, (event) => this.#deduplicate((event as WatchEvent<T>).object));
    for await (const line of lines) {
      const event = line as WatchEvent<T> | { readonly type: 'ERROR'; readonly object: Status };
      if (event.type === 'ERROR') throw new ApiError(event.object);
      yield this.#ref.isPartial === true ? { ...event, object: this.#withTypeMeta(event.object) } : event;
    }
  }

  async create(object: NewObject<T>, namespace?: string): Promise<T> {
    const path = this.#path({ namespace: namespace ?? object.metadata.namespace });
    return (await this.#exchange('POST', path, object)) as T;
  }

  async update(object: T): Promise<T> {
    return (await this.#exchange('PUT', this.#path(object.metadata), object)) as T;
  }

  async updateStatus(object: T): Promise<T> {
    return (await this.#exchange(
      'PUT',
      this.#path({ ...object.metadata, subresource: 'status' }),
      object,
    )) as T;
  }

  async patch(
    name: string,
    patch: unknown,
    options: {
      type: PatchType;
      namespace?: string;
      subresource?: string;
      fieldManager?: string;
      dryRun?: 'All';
    },
  ): Promise<T> {
    const { type, fieldManager, dryRun, ...target } = options;
    return (await this.#exchange(
      'PATCH',
      this.#path({ ...target, name }, { fieldManager, dryRun, force: type === 'apply' || undefined }),
      patch,
      patchContentTypes[type],
    )) as T;
  }

  async delete(
    name: string,
    options: {
      namespace?: string;
      gracePeriodSeconds?: number;
      uid?: string;
      resourceVersion?: string;
      propagationPolicy?: PropagationPolicy;
      dryRun?: 'All';
    } = {},
  ): Promise<void> {
    const { namespace, gracePeriodSeconds, uid, resourceVersion, propagationPolicy } = options;
    const preconditions =
      uid === undefined && resourceVersion === undefined ? undefined : { uid, resourceVersion };
    const body = {
      apiVersion: 'v1',
      kind: 'DeleteOptions',
      gracePeriodSeconds,
      preconditions,
      propagationPolicy,
      dryRun: options.dryRun && [options.dryRun],
    };
    await this.#exchange('DELETE', this.#path({ namespace, name }), body);
  }

  async subresource<R>(
    method: 'GET' | 'POST' | 'PUT',
    name: string,
    subresource: string,
    options: { namespace?: string; body?: unknown } = {},
  ): Promise<R> {
    const path = this.#path({ namespace: options.namespace, name, subresource });
    return (await this.#exchange(method, path, options.body)) as R;
  }

  /** Builds a GET request. For a metadata-only resource, it asks for the kind `partialForm`. */
  #readRequest(path: string, partialForm: string): HttpRequest {
    const request = this.#request('GET', path);
    if (this.#ref.isPartial !== true) return request;
    const accept = `application/json;as=${partialForm};g=meta.k8s.io;v=v1`;
    return { ...request, headers: { ...request.headers, accept } };
  }

  /**
   * Sets `apiVersion` and `kind`, which list items lack and metadata-only objects set to
   * PartialObjectMetadata.
   */
  #withTypeMeta(item: T): T {
    const { kind, isPartial } = this.#ref;
    if (item.kind !== undefined && isPartial !== true) return item;
    return { ...item, apiVersion: apiVersionOf(this.#ref), kind };
  }

  #path(
    target: { namespace?: string | undefined; name?: string; subresource?: string },
    query: Query = {},
  ): string {
    const { group, version, resource, namespaced } = this.#ref;
    const { namespace, name, subresource } = target;
    assert(name !== '', 'resource name must not be empty');
    assert(
      !namespaced || name === undefined || namespace !== undefined,
      () => `a namespace is required for ${resource}`,
    );
    const parts = group === '' ? ['api', version] : ['apis', group, version];
    if (namespaced && namespace !== undefined) parts.push('namespaces', namespace);
    parts.push(resource);
    if (name !== undefined) parts.push(name);
    // A subresource may have several segments, such as `proxy/metrics`.
    if (subresource !== undefined) parts.push(...subresource.split('/'));
    let search: URLSearchParams | undefined;
    for (const [key, value] of Object.entries(query)) {
      if (value !== undefined) (search ??= new URLSearchParams()).append(key, String(value));
    }
    const path = `/${parts.map(urlComponent).join('/')}`;
    return search === undefined ? path : `${path}?${search.toString()}`;
  }

  #request(method: string, path: string, body?: unknown, contentType = 'application/json'): HttpRequest {
    const headers = this.#headers();
    if (body === undefined) return { method, path, headers, body: emptyBytes };
    return {
      method,
      path,
      headers: { ...headers, 'content-type': contentType },
      body: encodeUtf8(JSON.stringify(body)),
    };
  }

  async #exchange(method: string, path: string, body?: unknown, contentType?: string): Promise<unknown> {
    const response = await this.#pool.exchange(
      this.#request(method, path, body, contentType),
      method === 'GET',
      this.#timeoutMillis,
    );
    return decodeResponse(response);
  }
}

function decodeResponse({ status, body, retryAfter = '' }: BufferedResponse): unknown {
  if (status < 200 || status > 299) {
    const error = apiErrorOf(status, decodeUtf8(body));
    if (!/^\d+$/.test(retryAfter)) throw error;
    throw new ApiError({
      ...error.status,
      details: { ...error.status.details, retryAfterSeconds: Number(retryAfter) },
    });
  }
  if (body instanceof JsonValues) return body.parsed[0];
  return body.length === 0 ? undefined : parseJson(decodeUtf8(body));
}

/**
 * Returns an error with the server's Status, or with one derived from the HTTP status code, as client-go
 * does.
 */
function apiErrorOf(code: number, text: string): ApiError {
  if (text.trimStart().startsWith('{')) {
    const body = parseJson(text) as Partial<Status>;
    if (body.kind === 'Status') return new ApiError(body as Status);
  }
  const message = text.trim() === '' ? `the server responded with HTTP status ${code}` : text.trim();
  return new ApiError({
    apiVersion: 'v1',
    kind: 'Status',
    metadata: {},
    status: 'Failure',
    message,
    reason: reasonOfCode.get(code) ?? 'Unknown',
    code,
  });
}

const reasonOfCode: ReadonlyMap<number, StatusReason> = new Map([
  [400, 'BadRequest'],
  [401, 'Unauthorized'],
  [403, 'Forbidden'],
  [404, 'NotFound'],
  [405, 'MethodNotAllowed'],
  [406, 'NotAcceptable'],
  [409, 'Conflict'],
  [410, 'Gone'],
  [413, 'RequestEntityTooLarge'],
  [415, 'UnsupportedMediaType'],
  [422, 'Invalid'],
  [429, 'TooManyRequests'],
  [500, 'InternalError'],
  [503, 'ServiceUnavailable'],
  [504, 'Timeout'],
]);
