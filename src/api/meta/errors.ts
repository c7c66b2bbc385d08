import { errorsLengthMax } from '../validation/bounded-error-list.ts';
import type { Resource, Verb } from './resource.ts';
import type { FieldError } from '../validation/field-error.ts';
import { fieldErrorBody, fieldErrorReason, fieldErrorText } from '../validation/field-error.ts';
import type { Conflict } from '../managed/apply.ts';
import type { ManagedFieldsEntry } from '../managed/entries.ts';
import { pathText } from '../managed/field-set.ts';
import { ApiError, failure } from './status.ts';
import type { Status, StatusCause, StatusDetails } from './status.ts';

/**
 * Constructors for API errors, with the codes, reasons and messages of Kubernetes. Clients branch on
 * `reason`, and users read `message`. Each function returns the ApiError for the caller to throw or pass on.
 */

/** The part of a resource that error messages need. */
export type ResourceName = Pick<Resource, 'group' | 'resource'>;

/** 404: the object does not exist. */
export function notFound(resource: ResourceName, name: string): ApiError {
  return failure(404, 'NotFound', `${qualified(resource)} "${name}" not found`, detailsOf(resource, name));
}

/** 409: an object with this name already exists. */
export function alreadyExists(resource: ResourceName, name: string): ApiError {
  return failure(
    409,
    'AlreadyExists',
    `${qualified(resource)} "${name}" already exists`,
    detailsOf(resource, name),
  );
}

/** 409: an object with this name exists and is being deleted. */
export function beingDeleted(resource: ResourceName, name: string): ApiError {
  const message = `object is being deleted: ${qualified(resource)} "${name}" already exists`;
  return failure(409, 'AlreadyExists', message, detailsOf(resource, name));
}

/** The Conflict message for a write that was based on an older version of the object. */
const staleObject =
  'the object has been modified; please apply your changes to the latest version and try again';

/** 409: the write conflicts with the current state of the object. */
export function conflict(resource: ResourceName, name: string, why: string = staleObject): ApiError {
  const message = `Operation cannot be fulfilled on ${qualified(resource)} "${name}": ${why}`;
  return failure(409, 'Conflict', message, detailsOf(resource, name));
}

/** 409: server-side apply would change fields that other managers own. */
export function applyConflict(conflicts: readonly Conflict[]): ApiError {
  const causes: StatusCause[] = [];
  const lines: string[] = [];
  let [count, length] = [0, 0];
  for (const { entry, fields } of conflicts) {
    count += fields.size;
    if (length > errorsLengthMax) continue;
    const manager = managerText(entry);
    lines.push(`conflicts with ${manager}:`);
    for (const path of fields.paths()) {
      const field = pathText(path);
      causes.push({ reason: 'FieldManagerConflict', message: `conflict with ${manager}`, field });
      lines.push(`- ${field}`);
      length += manager.length + field.length;
      if (length > errorsLengthMax) break;
    }
  }
  const [only] = causes;
  const message =
    count === 1
      ? `Apply failed with 1 conflict: ${only!.message}: ${only!.field}`
      : `Apply failed with ${count} conflicts: ${lines.join('\n')}`;
  return failure(409, 'Conflict', message, { causes });
}

/** Describes a field manager. Managers of Update operations are also distinguished by API version. */
function managerText({ manager = '', operation, apiVersion, subresource }: ManagedFieldsEntry): string {
  const below = subresource === undefined ? '' : ` with subresource ${JSON.stringify(subresource)}`;
  return `${JSON.stringify(manager)}${below}${operation === 'Update' ? ` using ${apiVersion}` : ''}`;
}

/** 422: the object failed validation. `kind` is the kind, not the resource name. */
export function invalid(
  kind: { readonly group: string; readonly kind: string },
  name: string,
  all: readonly FieldError[],
): ApiError {
  const errors = truncateErrors(all);
  const qualifiedKind = kind.group === '' ? kind.kind : `${kind.kind}.${kind.group}`;
  // Identical messages are reported once, as in apimachinery's aggregate errors.
  const messages = [...new Set(errors.map(fieldErrorText))];
  const [only] = messages;
  const list = messages.length === 1 ? (only ?? '') : `[${messages.join(', ')}]`;
  const causes: readonly StatusCause[] = errors.map((error) => ({
    reason: fieldErrorReason(error),
    message: fieldErrorBody(error),
    field: error.field,
  }));
  return failure(422, 'Invalid', `${qualifiedKind} "${name}" is invalid: ${list}`, {
    ...(name === '' ? {} : { name }),
    ...(kind.group === '' ? {} : { group: kind.group }),
    ...(kind.kind === '' ? {} : { kind: kind.kind }),
    causes,
  });
}

/** Returns the leading errors, up to and including the one that exceeds the length limit. */
function truncateErrors(errors: readonly FieldError[]): readonly FieldError[] {
  let length = 0;
  const last = errors.findIndex((error) => (length += fieldErrorText(error).length) > errorsLengthMax);
  return last === -1 ? errors : errors.slice(0, last + 1);
}

/** 422: the result of a patch is not a valid object of its kind. */
export function invalidPatch(shown: string, why: string): ApiError {
  return invalid({ group: '', kind: '' }, '', [
    { type: 'Invalid', field: 'patch', value: shown, detail: why },
  ]);
}

/** 422: a JSON patch that cannot be applied. */
export function rejectedPatch(): ApiError {
  return failure(422, 'Invalid', 'the server rejected our request due to an error in our request', {});
}

/** 500 without a reason, which is how kube-apiserver responds to a few client errors. */
export function unclassified(message: string): ApiError {
  const { reason: _, ...status } = failure(500, 'Unknown', message).status;
  return new ApiError(status);
}

/** 400: the request is malformed. */
export function badRequest(message: string): ApiError {
  return failure(400, 'BadRequest', message);
}

/** 401: the caller is not authenticated. */
export function unauthorized(message = 'Unauthorized'): ApiError {
  return failure(401, 'Unauthorized', message);
}

/** 403: authorization or admission denied the request. `why` follows `… is forbidden: `. */
export function forbidden(
  resource: ResourceName,
  name: string,
  why: string,
  causes?: readonly StatusCause[],
): ApiError {
  const subject =
    name === '' ? `${qualified(resource)} is forbidden` : `${qualified(resource)} "${name}" is forbidden`;
  const details = detailsOf(resource, name);
  return failure(
    403,
    'Forbidden',
    `${subject}: ${why}`,
    causes === undefined ? details : { ...details, causes },
  );
}

/** 403: the caller is not authorized for a non-resource URL. */
export function forbiddenPath(why: string): ApiError {
  return failure(403, 'Forbidden', `forbidden: ${why}`, {});
}

/** 403: objects cannot be created in a namespace that is being deleted. */
export function namespaceTerminating(resource: ResourceName, name: string, namespace: string): ApiError {
  const why = `unable to create new content in namespace ${namespace} because it is being terminated`;
  return forbidden(resource, name, why, [
    {
      reason: 'NamespaceTerminating',
      message: `namespace ${namespace} is being terminated`,
      field: 'metadata.namespace',
    },
  ]);
}

/** 404: the group and version exist, but have no such resource. */
export function unknownResource(): ApiError {
  return failure(404, 'NotFound', 'the server could not find the requested resource', {});
}

/** 403: the CustomResourceDefinition of this resource is being deleted. */
export function definitionTerminating(resource: ResourceName, name: string): ApiError {
  return forbidden(resource, name, 'create not allowed while custom resource definition is terminating');
}

/** 405: the resource does not support the HTTP method. */
export function methodNotAllowed(): ApiError {
  return failure(
    405,
    'MethodNotAllowed',
    'the server does not allow this method on the requested resource',
    {},
  );
}

/** 406: the media type is supported, but not with the requested parameters (`as=`, `g=`, `v=`). */
export function notAcceptable(accepted: readonly string[]): ApiError {
  const message = `only the following media types are accepted: ${accepted.join(', ')}`;
  return failure(406, 'NotAcceptable', message);
}

/** 405: the resource and its lists are served, but do not support this verb. */
export function notSupported(resource: ResourceName, verb: Verb): ApiError {
  const message = `${verb} is not supported on resources of kind "${qualified(resource)}"`;
  return failure(405, 'MethodNotAllowed', message, detailsOf(resource, ''));
}

/**
 * 406: the route produces none of the accepted media types. Returned before the request reaches the resource.
 */
export function noRepresentation(offered: readonly string[]): ApiError {
  const message = `406: Not Acceptable\n\nAvailable representations: ${offered.join(', ')}`;
  return failure(406, 'NotAcceptable', message, {});
}

/** 409: `generateName` did not produce a unique name. A retry uses a new random suffix and may succeed. */
export function generateNameConflict(resource: ResourceName, name: string): ApiError {
  const message = `The  "${name}" of ${qualified(resource)} already exists; the server was unable to generate a unique name`;
  return failure(409, 'AlreadyExists', message, { ...detailsOf(resource, name), retryAfterSeconds: 1 });
}

/**
 * 410: the requested resource version has been compacted. `continueToken` lets a list continue without a
 * consistent snapshot.
 */
export function expired(message: string, continueToken?: string): ApiError {
  return new ApiError({
    ...failure(410, 'Expired', message).status,
    metadata: continueToken === undefined ? {} : { continue: continueToken },
  });
}

/** 413: the request body exceeds the size limit. */
export function requestEntityTooLarge(limitBytes: number): ApiError {
  return requestEntityTooLargeBecause(`limit is ${limitBytes}`);
}

/** 413 for a limit other than the body size. */
export function requestEntityTooLargeBecause(why: string): ApiError {
  return failure(413, 'RequestEntityTooLarge', `Request entity too large: ${why}`);
}

/** 415: the server cannot decode the media type of the body. */
export function unsupportedMediaType(accepted: readonly string[]): ApiError {
  const message =
    'the body of the request was in an unknown format - accepted media types include: ' + accepted.join(', ');
  return failure(415, 'UnsupportedMediaType', message);
}

/**
 * 415: a route that accepts only certain media types (PATCH) received another. Returned before the request
 * reaches the resource.
 */
export function unsupportedPatchType(): ApiError {
  return failure(415, 'UnsupportedMediaType', '415: Unsupported Media Type', {});
}

/** 429: the client should retry after `retryAfterSeconds`. */
export function tooManyRequests(message: string, retryAfterSeconds: number): ApiError {
  return failure(429, 'TooManyRequests', message, { retryAfterSeconds });
}

/** 500: an internal server error. */
export function internal(cause: string): ApiError {
  return failure(500, 'InternalError', `Internal error occurred: ${cause}`, { causes: [{ message: cause }] });
}

/** 503: the server is temporarily unavailable. */
export function serviceUnavailable(message: string, retryAfterSeconds?: number): ApiError {
  return failure(
    503,
    'ServiceUnavailable',
    message,
    retryAfterSeconds === undefined ? undefined : { retryAfterSeconds },
  );
}

/**
 * 504: the request timed out, and its outcome is unknown. It has no Retry-After, because client-go would repeat even
 * a create with `generateName`.
 */
export function timeout(message: string): ApiError {
  return failure(504, 'Timeout', `Timeout: ${message}`, {});
}

/** 504: the resource version is in the future. The client may have read it from a member that is ahead. */
export function timeoutTooLargeResourceVersion(requested: number, current: number): ApiError {
  return failure(504, 'Timeout', `Timeout: Too large resource version: ${requested}, current: ${current}`, {
    causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
    retryAfterSeconds: 1,
  });
}

/**
 * Returns the Status for an operation that has no object to return: a DELETE (200) or a binding (201, no
 * details).
 */
export function success(details?: StatusDetails, code = 200): Status {
  return {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Success',
    ...(details === undefined ? {} : { details }),
    code,
  };
}

/** Returns the group-qualified resource name, such as `pods` or `deployments.apps`. */
function qualified(resource: ResourceName): string {
  return resource.group === '' ? resource.resource : `${resource.resource}.${resource.group}`;
}

/** Builds Status details. As in kube-apiserver, `kind` holds the plural resource name. */
function detailsOf(resource: ResourceName, name: string): StatusDetails {
  return {
    ...(name === '' ? {} : { name }),
    ...(resource.group === '' ? {} : { group: resource.group }),
    kind: resource.resource,
  };
}
