import { assert } from '../../base/assert.ts';
import { percentDecoded } from '../../base/percent.ts';

/**
 * requests/: HTTP in front of the registries: what a request line, its options and its body say, and how it is answered. Nothing here
 * decides what an object may be.
 */

/** What a request asks for, as its method, path and query say (kube's RequestInfo). */
export type RequestInfo = ResourceRequest | NonResourceRequest;

export type Verb = 'create' | 'get' | 'list' | 'watch' | 'update' | 'patch' | 'delete' | 'deletecollection';

interface RequestLine {
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
}

export interface ResourceRequest extends RequestLine {
  readonly isResource: true;
  /** undefined for a method that no resource has. */
  readonly verb: Verb | undefined;
  /** '' for the core group. */
  readonly group: string;
  readonly version: string;
  readonly namespace: string | undefined;
  /** Plural. */
  readonly resource: string;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

interface NonResourceRequest extends RequestLine {
  readonly isResource: false;
}

/**
 * Parses a request line; never fails. What has no place below `/api/v1/RESOURCE` or
 * `/apis/GROUP/VERSION/RESOURCE` is a NonResourceRequest.
 */
export function parseRequestInfo(method: string, pathAndQuery: string): RequestInfo {
  const mark = pathAndQuery.indexOf('?');
  const path = mark < 0 ? pathAndQuery : pathAndQuery.slice(0, mark);
  const query = mark < 0 ? emptyQuery : new URLSearchParams(pathAndQuery.slice(mark + 1));
  const place = groupAndRest(segmentsOf(decodePath(path)));
  if (place === undefined || place.rest.length === 0) {
    return { method, path, query, isResource: false };
  }

  const { group, version } = place;
  let rest = place.rest;
  let watchPrefix = false;
  if (rest[0] === 'watch' && rest.length > 1) {
    // `/api/v1/watch/pods`: the oldest way to ask for a watch, still served by the real one.
    watchPrefix = true;
    rest = rest.slice(1);
  }
  let namespace: string | undefined;
  if (rest[0] === 'namespaces' && rest.length > 2 && !namespaceSubresources.has(rest[2]!)) {
    namespace = rest[1];
    rest = rest.slice(2);
  }
  const [resource, name] = rest;
  assert(resource !== undefined, 'a resource path has a resource');
  // What comes behind a proxy is the affair of who is there.
  const subresource = rest.length < 3 ? undefined : rest[2] === 'proxy' ? 'proxy' : rest.slice(2).join('/');
  const isHeadBehindProxy = method === 'HEAD' && subresource === 'proxy';
  const verb = verbOf(isHeadBehindProxy ? 'GET' : method, name, query, watchPrefix);
  return {
    method,
    path,
    query,
    isResource: true,
    verb,
    group,
    version,
    resource,
    namespace,
    name,
    subresource,
  };
}

/** Most requests ask for nothing more than their path says. Nobody writes to it. */
const emptyQuery = new URLSearchParams();

/** `/namespaces/NAME/status` is the namespace's own; `/namespaces/NAME/pods` is pods in it. */
const namespaceSubresources = new Set(['status', 'finalize']);

/** What stands between the slashes. `split` calls into the engine's runtime, and costs three times as much. */
function segmentsOf(path: string): readonly string[] {
  const segments: string[] = [];
  for (let from = 0; from < path.length;) {
    const slash = path.indexOf('/', from);
    const to = slash < 0 ? path.length : slash;
    if (to > from) segments.push(path.slice(from, to));
    from = to + 1;
  }
  return segments;
}

function groupAndRest(
  parts: readonly string[],
): { group: string; version: string; rest: readonly string[] } | undefined {
  if (parts[0] === 'api' && parts[1] !== undefined) {
    return { group: '', version: parts[1], rest: parts.slice(2) };
  }
  if (parts[0] === 'apis' && parts[1] !== undefined && parts[2] !== undefined) {
    return { group: parts[1], version: parts[2], rest: parts.slice(3) };
  }
  return undefined;
}

function verbOf(
  method: string,
  name: string | undefined,
  query: URLSearchParams,
  watchPrefix: boolean,
): Verb | undefined {
  switch (method) {
    case 'POST':
      return 'create';
    case 'PUT':
      return 'update';
    case 'PATCH':
      return 'patch';
    case 'DELETE':
      return name === undefined ? 'deletecollection' : 'delete';
    case 'GET':
      if (watchPrefix || (name === undefined && isTrue(query.get('watch')))) return 'watch';
      return name === undefined ? 'list' : 'get';
    default:
      return undefined;
  }
}

/** A boolean parameter as Kubernetes reads it: whatever is there and does not say no. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== '0' && value.toLowerCase() !== 'false';
}

/** Escapes are undone before the path is taken apart, as in the real server: `%2f` is a slash like any other. */
function decodePath(path: string): string {
  // A malformed escape names nothing that exists; the raw text will simply not be found.
  return path.includes('%') ? percentDecoded(path) : path;
}
