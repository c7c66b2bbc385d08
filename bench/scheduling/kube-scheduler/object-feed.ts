/**
 * Serves a replay's objects to the informers of one scheduler. It stores no write and validates nothing, so that only
 * the replay changes what the scheduler sees, and at a time that the replay chooses.
 */

import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface FedObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
}

/** A request other than a read. */
export interface Write {
  readonly method: string;
  readonly resource: string;
  /** `namespace/name`, with an empty namespace for a global object. */
  readonly key: string;
  readonly subresource: string | undefined;
  readonly body: string;
}

export interface FeedListener {
  /** The scheduler's request stays open until the listener calls `acknowledge`. */
  onWrite(write: Write, acknowledge: () => void): void;
  /** Receives each request for something that a replay does not have. */
  onUnserved(request: string): void;
  onWatch(): void;
}

export interface ObjectFeed {
  readonly url: Promise<string>;
  /** Stores or deletes an object, and notifies the watches. */
  publish(resource: string, object: FedObject, isDeleted?: boolean): void;
  /** Ends the watches of a resource. An informer watches again only after it has received all earlier events. */
  endWatches(resource: string): void;
  /** Reports whether pods and nodes are watched, and whether each informer that has listed or lost its watch has one. */
  isWatched(): boolean;
}

const pathPattern =
  /^\/(?:api|apis\/([^/]+))\/(v[^/]+)(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?$/;
const headers = { 'content-type': 'application/json' };

interface Collection {
  readonly texts: Map<string, string>;
  /** The namespace of each watch, as a prefix of keys. */
  readonly watches: Map<ServerResponse, string>;
  changedAtVersion: number;
  awaitsWatch: boolean;
}

export function serveObjects(listener: FeedListener): ObjectFeed {
  // Other users of the host can connect to the port, but do not know this prefix of the paths.
  const prefix = `/${randomUUID()}`;
  const collections = new Map<string, Collection>();
  const collectionOf = (resource: string): Collection => {
    return collections.getOrInsertComputed(resource, () => ({
      texts: new Map(),
      watches: new Map(),
      changedAtVersion: 0,
      awaitsWatch: false,
    }));
  };
  for (const resource of ['pods', 'nodes']) collectionOf(resource).awaitsWatch = true;
  let version = 1;

  const reject = (response: ServerResponse, code: number, reason: string, message: string): void =>
    void response
      .writeHead(code, headers)
      .end(JSON.stringify({ apiVersion: 'v1', kind: 'Status', status: 'Failure', code, reason, message }));

  const watch = (
    collection: Collection,
    scope: string,
    query: URLSearchParams,
    response: ServerResponse,
  ): void => {
    // After either error, an informer lists the objects instead.
    if (query.has('sendInitialEvents'))
      return reject(response, 422, 'Invalid', 'sendInitialEvents is not supported');
    if (Number(query.get('resourceVersion')) < collection.changedAtVersion)
      return reject(response, 410, 'Expired', 'too old resource version');
    response.writeHead(200, headers).flushHeaders();
    collection.watches.set(
      response.on('close', () => collection.watches.delete(response)),
      scope,
    );
    collection.awaitsWatch = false;
    listener.onWatch();
  };

  const respond = (request: IncomingMessage, body: string, response: ServerResponse): void => {
    const { method = 'GET', url = '' } = request;
    const { pathname, searchParams: query } = new URL(url.slice(prefix.length), 'http://feed');
    const [, group, apiVersion, namespace = '', resource, name = '', subresource] =
      pathPattern.exec(pathname) ?? [];
    // The scheduler's informer omits pods that have terminated, and a replay deletes those.
    const selects =
      query.has('labelSelector') || !/^(status\.phase!=\w+,?)*$/.test(query.get('fieldSelector') ?? '');
    if (resource === undefined || selects) {
      // Without this API, the scheduler writes its events to the older one.
      if (pathname !== '/apis/events.k8s.io/v1')
        listener.onUnserved(selects ? `${resource} by a selector` : `the path ${pathname}`);
      return reject(response, 404, 'NotFound', 'a replay does not serve this request');
    }
    const isBuiltIn = group === undefined || /^\w+(\.k8s\.io)?$/.test(group);
    if (!isBuiltIn) listener.onUnserved(`${resource}.${group}`);
    const collection = collectionOf(isBuiltIn ? resource : `${resource}.${group}`);
    const key = `${namespace}/${name}`;
    const text = collection.texts.get(key);
    if (method !== 'GET') {
      const result = subresource === 'binding' ? '{}' : (text ?? (method === 'POST' ? body : '{}'));
      const acknowledge = (): void => void response.writeHead(200, headers).end(result);
      return listener.onWrite({ method, resource, key, subresource, body }, acknowledge);
    }
    if (name !== '' && text === undefined)
      return reject(response, 404, 'NotFound', `${resource} "${name}" not found`);
    if (name !== '') return void response.writeHead(200, headers).end(text);
    const scope = namespace === '' ? '' : key;
    if (query.has('watch')) return watch(collection, scope, query, response);
    // Only an informer lists at this version.
    if (query.get('resourceVersion') === '0') collection.awaitsWatch = true;
    const items = [...collection.texts].flatMap(([each, item]) => (each.startsWith(scope) ? item : []));
    // A typed client supplies the kind of the list itself. A dynamic one, which accepts only JSON, needs any kind.
    const type =
      request.headers.accept === 'application/json' ? `"apiVersion":"${apiVersion}","kind":"List",` : '';
    response
      .writeHead(200, headers)
      .end(`{${type}"metadata":{"resourceVersion":"${version}"},"items":[${items.join()}]}`);
  };

  // A connection that timed out would make the results depend on the wall clock.
  const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (request, response) => {
    if (!request.url?.startsWith(`${prefix}/`)) return reject(response, 403, 'Forbidden', 'unknown path');
    let body = '';
    request.setEncoding('utf8').on('data', (chunk: string) => (body += chunk));
    request.on('end', () => respond(request, body, response));
  });

  return {
    url: new Promise((resolve, fail) => {
      server.on('error', fail).listen(0, '127.0.0.1', () => {
        resolve(`http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`);
      });
    }),
    publish(resource, object, isDeleted = false) {
      const collection = collectionOf(resource);
      const key = `${object.metadata.namespace ?? ''}/${object.metadata.name}`;
      collection.changedAtVersion = ++version;
      const text = JSON.stringify({
        ...object,
        metadata: { ...object.metadata, resourceVersion: `${version}` },
      });
      const type = isDeleted ? 'DELETED' : collection.texts.has(key) ? 'MODIFIED' : 'ADDED';
      if (isDeleted) collection.texts.delete(key);
      else collection.texts.set(key, text);
      for (const [response, scope] of collection.watches)
        if (key.startsWith(scope)) response.write(`{"type":"${type}","object":${text}}\n`);
    },
    endWatches(resource) {
      const collection = collectionOf(resource);
      collection.awaitsWatch ||= collection.watches.size > 0;
      for (const response of collection.watches.keys()) response.end();
      collection.watches.clear();
    },
    isWatched: () => collections.values().every(({ awaitsWatch }) => !awaitsWatch),
  };
}
