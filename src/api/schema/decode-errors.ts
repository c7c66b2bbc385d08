import { decodeUtf8 } from '../../base/bytes.ts';
import { badRequest, invalid } from '../meta/errors.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { ApiError } from '../meta/status.ts';
import { isKnownType } from './library.ts';
import { typeNameOf } from './schema.ts';
import type { TypeReference } from './schema.ts';

/** The errors that decoders return for unusable bodies, with the messages of kube-apiserver. */

export interface Kind {
  readonly apiVersion: string;
  readonly kind: string;
}

/** How many leading bytes of the body an error includes. */
const shownBytes = 30;

/** Splits a type name into apiVersion and kind. The apiVersion of 'meta/v1.DeleteOptions' is v1. */
export function kindOfType(type: TypeReference): Kind {
  const name = typeNameOf(type);
  const dot = name.lastIndexOf('.');
  const apiVersion = name.slice(0, dot);
  return { apiVersion: apiVersion === 'meta/v1' ? 'v1' : apiVersion, kind: name.slice(dot + 1) };
}

/**
 * Reports whether a body in `apiVersion` can be decoded as `expected`. policy/v1beta1 Evictions are accepted,
 * because they have the same fields and old clients use them to drain nodes.
 */
export function isReadAs(apiVersion: string, expected: Kind): boolean {
  if (apiVersion === expected.apiVersion) return true;
  return (
    apiVersion === 'policy/v1beta1' && expected.apiVersion === 'policy/v1' && expected.kind === 'Eviction'
  );
}

/** Returns the error for a body that is not an object of any kind. */
export function unrecognized(why: string, bytes: Uint8Array, type: TypeReference): ApiError {
  // Errors for options types do not have the "object provided is unrecognized" wrapper.
  if (typeNameOf(type).startsWith('meta/')) return badRequest(why);
  const { kind } = kindOfType(type);
  return badRequest(
    `the object provided is unrecognized (must be of type ${kind}): ${why} (${summaryOf(bytes)})`,
  );
}

/** Returns the error for an object that has the right kind but does not match its schema. */
export function undecodableError(why: string, expected: Kind): ApiError {
  return badRequest(
    `${expected.kind} in version "${versionOf(expected.apiVersion)}" cannot be handled as a ${expected.kind}: ${why}`,
  );
}

/** Returns the error for an object of another kind. */
export function wrongKind(apiVersion: string, kind: string, expected: Kind): ApiError {
  const version = versionOf(apiVersion);
  const why = kindProblem(apiVersion, kind, expected) ?? '';
  return badRequest(`${kind} in version "${version}" cannot be handled as a ${expected.kind}: ${why}`);
}

/** Returns an error message if the apiVersion and kind are not the expected ones. */
export function kindProblem(apiVersion: string, kind: string, expected: Kind): string | undefined {
  if (apiVersion === expected.apiVersion && kind === expected.kind) return undefined;
  const version = versionOf(apiVersion);
  return isKnownType(`${apiVersion}.${kind}`)
    ? `converting (${version}.${kind}) to (${internalGroupOf(expected.apiVersion)}.${expected.kind}): unknown conversion`
    : `no kind "${kind}" is registered for version "${apiVersion}" in scheme "pkg/api/legacyscheme/scheme.go:30"`;
}

/** Returns the error for an object whose apiVersion differs from that of the URL. */
export function wrongVersion(given: string, expected: string): ApiError {
  return badRequest(
    `the API version in the data (${given}) does not match the expected API version (${expected})`,
  );
}

/** Returns the error for a custom resource without a kind. */
export function missingKind(bytes: Uint8Array, type: TypeReference): ApiError {
  return unrecognized(`Object 'Kind' is missing in '${decodeUtf8(bytes)}'`, bytes, type);
}

/** Returns the error for a custom resource of the wrong kind. */
export function wrongCustomKind(object: JsonMap, expected: Kind): ApiError {
  const group = expected.apiVersion.slice(0, expected.apiVersion.indexOf('/'));
  const name = textOf(mapOf(object['metadata'])['name']);
  const detail = `must be ${expected.kind}`;
  return invalid({ group, kind: expected.kind }, name, [
    { type: 'Invalid', field: 'kind', value: object['kind'], detail },
  ]);
}

/** Returns the start of a body, in hex unless it looks like JSON. */
function summaryOf(bytes: Uint8Array): string {
  if (bytes.length === 0) return '<empty>';
  const start = bytes.subarray(0, shownBytes);
  const isJson = bytes[0] === 0x7b;
  const shown = isJson ? decodeUtf8(start) : start.toHex();
  return bytes.length > shownBytes ? `${shown} ...` : shown;
}

function versionOf(apiVersion: string): string {
  return apiVersion.slice(apiVersion.indexOf('/') + 1);
}

/** Returns the Go package name of a group's internal types, such as `core` or `coordination`. */
function internalGroupOf(apiVersion: string): string {
  return apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.search(/[./]/)) : 'core';
}
