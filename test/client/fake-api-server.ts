import type { Draft } from '../../sim/swarm/component/api/api-model.ts';
import { createModelClient } from '../../sim/swarm/component/api/model-client.ts';
import type { ObjectHistory } from '../../sim/swarm/component/api/object-history.ts';
import { concatBytes, decodeUtf8, encodeUtf8 } from '../../src/base/bytes.ts';
import { ApiError, type Status, type StatusReason } from '../../src/api/meta/status.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { HttpHandler, HttpResponse, HttpServerRequest } from '../../src/platform/http.ts';
import { createLenientApi } from './lenient-api.ts';

/** The resources that discovery reports, for the garbage collector. */
const discovered =
  'nodes pods services configmaps persistentvolumeclaims replicationcontrollers replicasets deployments endpointslices';

/** Serves the API model over HTTP, for tests that use the real client. It does not split lists into pages. */
export class FakeApiServer {
  readonly #api = createLenientApi();
  readonly #client = createModelClient(this.#api, { send: async (_request, perform) => perform() });
  #compacted = this.#api.revision;
  #changed = Promise.withResolvers<void>();
  #watchEpoch = 0;
  readonly #held = new Set<ObjectHistory>();
  /** Called before each request. If it returns a response, that is sent instead. */
  intercept: (request: HttpServerRequest) => HttpResponse | undefined = () => undefined;
  /** `METHOD path` of every write, in order. */
  readonly writes: string[] = [];

  readonly handle: HttpHandler = async (request) => {
    const intercepted = this.intercept(request);
    if (intercepted !== undefined) return intercepted;
    if (request.method !== 'GET') this.writes.push(`${request.method} ${request.path}`);
    try {
      return await this.#serve(request);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return json(error.status.code, error.status);
    }
  };

  constructor() {
    this.#api.discovered = discovered.split(' ').map((name) => this.#api.refOf(name));
    this.#api.listeners.add(() => this.#wake());
  }

  get revision(): number {
    return this.#api.revision;
  }

  /** Returns the objects of a collection, such as `/api/v1/pods`, in key order. */
  objects<T extends ApiObject = ApiObject>(collection: string): T[] {
    return this.#api.list(this.#parse(collection).ref);
  }

  get<T extends ApiObject = ApiObject>(path: string): T | undefined {
    const { ref, key } = this.#parse(path);
    return this.#api.find(ref, key);
  }

  /** Stores an object directly. */
  put<T extends ApiObject>(collection: string, object: Draft): T {
    return this.#api.put(this.#parse(collection).ref, object);
  }

  remove(path: string): void {
    const { ref, key } = this.#parse(path);
    this.#api.remove(ref, key);
  }

  /** Serves a resource, which may be a custom one, and adds it to discovery. */
  addResource(resource): void {
    const api = this.#api;
    if (resource.isCustom) api.resources = [...api.resources, resource];
    api.discovered = [...api.discovered, api.refOf(resource.resource)];
  }

  /** Makes watches from an earlier revision fail with 410. */
  compact(): void {
    this.#compacted = this.revision;
  }

  /** Delays the watch events of a resource, such as `pods`, until the returned function is called. */
  holdEvents(resource: string): () => void {
    const history = this.#api.historyOf(this.#api.refOf(resource));
    this.#held.add(history);
    return () => {
      this.#held.delete(history);
      this.#wake();
    };
  }

  /** Ends every watch cleanly. */
  endWatches(): void {
    this.#watchEpoch++;
    this.#wake();
  }

  async #serve({ method, path: url, headers, body: bytes }: HttpServerRequest): Promise<HttpResponse> {
    const [path = '', search = ''] = url.split('?');
    if (path === '/api' || path === '/apis') return json(200, await this.#client.read(path));
    const { ref, namespace, name, subresource } = this.#parse(path);
    const query = { ...Object.fromEntries(new URLSearchParams(search)), namespace, limit: undefined };
    const client = this.#client.resource(ref);
    const body = bytes.length === 0 ? undefined : JSON.parse(decodeUtf8(bytes));
    if (method === 'PATCH') {
      const type = /(json|strategic)-/.exec(headers['content-type'])?.[1] ?? 'merge';
      return json(200, await client.patch(name, body, { type, namespace, subresource }));
    }
    if (subresource !== undefined)
      return json(200, (await client.subresource(method, name, subresource, { namespace, body })) ?? {});
    if (method === 'POST') return json(201, await client.create(body, namespace));
    if (method === 'PUT') return json(200, await client.update(body));
    if (method === 'DELETE') {
      await client.delete(name, { ...body, ...body.preconditions, namespace });
      return json(200, { kind: 'Status', status: 'Success' });
    }
    if (name !== undefined) return json(200, await client.get(name, namespace));
    if (query.watch !== 'true') return json(200, await client.list(query));
    const from = Number(query.resourceVersion);
    if (from < this.#compacted) return failure(410, 'Expired', 'too old resource version');
    return { status: 200, headers: {}, body: this.#events(from, this.#api.historyOf(ref), query) };
  }

  async *#events(from: number, history: ObjectHistory, selection: object): AsyncGenerator<Uint8Array, void> {
    const epoch = this.#watchEpoch;
    const matches = history.matcherOf(selection);
    let seen = from;
    while (epoch === this.#watchEpoch) {
      if (seen < this.#compacted) {
        yield eventLine('ERROR', statusOf(410, 'Expired', 'too old'));
        return;
      }
      const changed = this.#changed.promise;
      if (this.#held.has(history)) {
        await changed;
        continue;
      }
      const lines = history.changes
        .slice(history.indexAfter(seen))
        .filter(({ object }) => matches(object))
        .map(({ before, after, object }) =>
          eventLine(after ? (before ? 'MODIFIED' : 'ADDED') : 'DELETED', object),
        );
      seen = this.revision;
      // Split the data in the middle of a line, because framing must not depend on chunk boundaries.
      const bytes = lines.length === 0 ? undefined : concatBytes(lines);
      if (bytes !== undefined) {
        yield bytes.subarray(0, bytes.length >> 1);
        yield bytes.subarray(bytes.length >> 1);
      }
      await changed;
    }
  }

  #parse(path: string) {
    const parts = path.split('/').slice(path.startsWith('/api/') ? 3 : 4);
    const isNamespaced = parts[0] === 'namespaces' && ![undefined, 'status', 'finalize'].includes(parts[2]);
    const namespace = isNamespaced ? parts.splice(0, 2)[1] : undefined;
    const [resource, name, subresource] = parts;
    const key = isNamespaced ? `${namespace}/${name}` : name;
    return { ref: this.#api.refOf(resource), namespace, name, key, subresource };
  }

  #wake(): void {
    const { resolve } = this.#changed;
    this.#changed = Promise.withResolvers();
    resolve();
  }
}

function eventLine(type: string, object: unknown): Uint8Array {
  return encodeUtf8(`${JSON.stringify({ type, object })}\n`);
}

function statusOf(code: number, reason: StatusReason, message: string): Status {
  return { apiVersion: 'v1', kind: 'Status', metadata: {}, status: 'Failure', message, reason, code };
}

export function failure(code: number, reason: StatusReason, message: string): HttpResponse {
  return json(code, statusOf(code, reason, message));
}

export function json(status: number, value: unknown): HttpResponse {
  return { status, headers: { 'content-type': 'application/json' }, body: encodeUtf8(JSON.stringify(value)) };
}
