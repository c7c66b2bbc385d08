import { assert } from '../../base/assert.ts';
import { percentDecoded } from '../../base/percent.ts';

/**
 * This directory is the HTTP layer above the registries. It parses request lines, options and bodies, and
 * builds responses. Validation of objects happens elsewhere.
 */

/** A request's target, parsed from its method, path and query, like Kubernetes' RequestInfo. */
export type RequestInfo = ResourceRequest | NonResourceRequest;

export type Verb = 'create' | 'get' | 'list' | 'watch' | 'update' | 'patch' | 'delete' | 'deletecollection';

interface RequestLine {
  readonly method: string;
  /** The path without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
}

export interface ResourceRequest extends RequestLine {
  readonly isResource: true;
  /** Undefined if the method maps to no API verb. */
  readonly verb: Verb | undefined;
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly namespace: string | undefined;
  /** The plural resource name. */
  readonly resource: string;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

interface NonResourceRequest extends RequestLine {
  readonly isResource: false;
}

/**
 * Parses a request line, and never fails. A path that is not of the form `/api/v1/RESOURCE` or
 * `/apis/GROUP/VERSION/RESOURCE` gives a NonResourceRequest.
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
    // `/api/v1/watch/pods` is the legacy form of a watch, which kube-apiserver still serves.
    watchPrefix = true;
    rest = rest.slice(1);
  }
  let namespace: string | undefined;
  if (rest[0] === 'namespaces' && rest.length > 2 && !namespaceSubresources.has(rest[2]!)) {
    namespace = rest[1];
    rest = rest.slice(2);
  }
  const [resource, name] = rest;
  assert(resource !== undefined, 'a resource path must name a resource');
  // The rest of a proxy path belongs to the backend.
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

/** Shared by the many requests that have no query. It must not be modified. */
const emptyQuery = new URLSearchParams();

/**
 * `/namespaces/NAME/status` is a subresource of the namespace, whereas `/namespaces/NAME/pods` is a resource
 * in it.
 */
const namespaceSubresources = new Set(['status', 'finalize']);

/** Returns the non-empty path segments. `split` calls into the V8 runtime and costs three times as much. */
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

/** Parses a boolean parameter as Kubernetes does: any value other than `0` or `false` is true. */
export function isTrue(value: string | null): boolean {
  return value !== null && value !== '0' && value.toLowerCase() !== 'false';
}

/** The path is decoded before it is split, as in kube-apiserver, so `%2f` acts as a slash. */
function decodePath(path: string): string {
  // A malformed escape is left as it is, which results in a 404.
  return path.includes('%') ? percentDecoded(path) : path;
}
