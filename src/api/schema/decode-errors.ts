import { decodeUtf8, toHex } from '../../base/bytes.ts';
import { badRequest, invalid } from '../meta/errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { ApiError } from '../meta/status.ts';
import { isKnownType } from './library.ts';
import { typeNameOf } from './schema.ts';
import type { TypeReference } from './schema.ts';

/** What decoders answer to bodies they cannot use, in the real server's words. */

export interface Kind {
  readonly apiVersion: string;
  readonly kind: string;
}

/** The first bytes are shown: so many. */
const shownBytes = 30;

/** 'v1.Pod' → v1, Pod; 'meta/v1.DeleteOptions' → v1, DeleteOptions. */
export function kindOfType(type: TypeReference): Kind {
  const name = typeNameOf(type);
  const dot = name.lastIndexOf('.');
  const apiVersion = name.slice(0, dot);
  return { apiVersion: apiVersion === 'meta/v1' ? 'v1' : apiVersion, kind: name.slice(dot + 1) };
}

/** Whether a body in `apiVersion` is read as `wanted`. Evictions of policy/v1beta1 have the same fields, and old clients drain with them. */
export function isReadAs(apiVersion: string, wanted: Kind): boolean {
  if (apiVersion === wanted.apiVersion) return true;
  return apiVersion === 'policy/v1beta1' && wanted.apiVersion === 'policy/v1' && wanted.kind === 'Eviction';
}

/** The bytes are not an object of any kind. */
export function unrecognized(why: string, bytes: Uint8Array, type: TypeReference): ApiError {
  // Options are read without the sentence about objects around the problem.
  if (typeNameOf(type).startsWith('meta/')) return badRequest(why);
  const { kind } = kindOfType(type);
  return badRequest(
    `the object provided is unrecognized (must be of type ${kind}): ${why} (${summaryOf(bytes)})`,
  );
}

/** The object is of the right kind and does not fit it. */
export function cannotBeHandled(why: string, wanted: Kind): ApiError {
  return badRequest(
    `${wanted.kind} in version "${versionOf(wanted.apiVersion)}" cannot be handled as a ${wanted.kind}: ${why}`,
  );
}

/** The object is of another kind. */
export function wrongKind(apiVersion: string, kind: string, wanted: Kind): ApiError {
  const version = versionOf(apiVersion);
  const why = kindProblem(apiVersion, kind, wanted) ?? '';
  return badRequest(`${kind} in version "${version}" cannot be handled as a ${wanted.kind}: ${why}`);
}

/** Why an object of that kind is not one of the wanted; undefined when it is. */
export function kindProblem(apiVersion: string, kind: string, wanted: Kind): string | undefined {
  if (apiVersion === wanted.apiVersion && kind === wanted.kind) return undefined;
  const version = versionOf(apiVersion);
  return isKnownType(`${apiVersion}.${kind}`)
    ? `converting (${version}.${kind}) to (${internalGroupOf(wanted.apiVersion)}.${wanted.kind}): unknown conversion`
    : `no kind "${kind}" is registered for version "${apiVersion}" in scheme "pkg/api/legacyscheme/scheme.go:30"`;
}

/** The object says that it is in another version than its URL does. */
export function wrongVersion(given: string, wanted: string): ApiError {
  return badRequest(
    `the API version in the data (${given}) does not match the expected API version (${wanted})`,
  );
}

/** Custom resources must say what they are. */
export function missingKind(bytes: Uint8Array, type: TypeReference): ApiError {
  return unrecognized(`Object 'Kind' is missing in '${decodeUtf8(bytes)}'`, bytes, type);
}

/** The object is of another kind than the custom one that is asked for. */
export function wrongCustomKind(object: JsonMap, wanted: Kind): ApiError {
  const group = wanted.apiVersion.slice(0, wanted.apiVersion.indexOf('/'));
  const name = textOf(mapOf(object['metadata'])['name']);
  const detail = `must be ${wanted.kind}`;
  return invalid({ group, kind: wanted.kind }, name, [
    { type: 'Invalid', field: 'kind', value: object['kind'], detail },
  ]);
}

/** In hex unless it looks like JSON. */
function summaryOf(bytes: Uint8Array): string {
  if (bytes.length === 0) return '<empty>';
  const start = bytes.subarray(0, shownBytes);
  const isJson = bytes[0] === 0x7b;
  const shown = isJson ? decodeUtf8(start) : toHex(start);
  return bytes.length > shownBytes ? `${shown} ...` : shown;
}

function versionOf(apiVersion: string): string {
  return apiVersion.slice(apiVersion.indexOf('/') + 1);
}

/** The package of the internal types: `core`, `coordination`. */
function internalGroupOf(apiVersion: string): string {
  return apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.search(/[./]/)) : 'core';
}
