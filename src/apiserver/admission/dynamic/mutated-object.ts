import { badRequest, internal } from '../../../api/meta/errors.ts';
import { isMap, mapOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { schemaTypeOfObject } from '../../../api/formats/protobuf.ts';
import { canonicalizeAs } from '../../../api/schema/custom-object.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { schemaTypeOf } from '../../requests/body.ts';
import { exactOf, roundedOf } from '../../storage/stored-value.ts';
import type { ObjectRequest } from '../attributes.ts';
import { defaulted } from '../requests.ts';
import { isNamed } from './request-review.ts';

/** The metadata fields that the server sets and that a mutation cannot change. */
const serverOwnedFields = [
  'creationTimestamp',
  'generation',
  'resourceVersion',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

/** Returns the object to which the patch of a webhook or policy applies. */
export function patchTargetOf({ object, old }: ObjectRequest): JsonMap {
  return mapOf(exactOf(object, old));
}

/**
 * Decodes the result of a mutating webhook or policy, which is as untrusted as a request body. Throws
 * ApiError.
 */
export function mutatedObject(request: ObjectRequest, value: unknown): ApiObject {
  const { object, resource, operation } = request;
  // The options of a CONNECT are not read after admission.
  if (operation === 'CONNECT') return object;
  const { apiVersion, kind } = object;
  if (
    !isMap(value) ||
    (value['kind'] ?? kind) !== kind ||
    (value['apiVersion'] ?? apiVersion) !== apiVersion
  ) {
    throw internal(`the mutated object is not a ${kind} of ${apiVersion}`);
  }
  const isWhole = kind === resource.kind && request.subresource !== 'scale';
  const type = isWhole ? schemaTypeOf(resource) : schemaTypeOfObject(object);
  // A stored integer beyond 2^53 is accepted where it was, and the write restores it.
  const rounded = request.old && roundedOf(value, request.old);
  const read = canonicalizeAs({ ...(rounded ?? value), apiVersion, kind }, type, rounded && mapOf(object));
  if (!read.ok) throw internal(read.error);
  const metadata = keptMetadata(request, mapOf(read.value.value['metadata']));
  return defaulted(request, { ...read.value.value, metadata } as unknown as ApiObject);
}

function keptMetadata(request: ObjectRequest, mutated: JsonMap): JsonMap {
  const { object, operation, namespace } = request;
  if (namespace !== undefined && (mutated['namespace'] ?? namespace) !== namespace) {
    throw badRequest('the namespace of the provided object does not match the namespace sent on the request');
  }
  const before = mapOf(object.metadata);
  const metadata: Record<string, unknown> = { ...mutated };
  if (!isNamed(request)) metadata['name'] ??= before['name'];
  // Validation rejects an update that changes the UID.
  const uid = operation === 'CREATE' || mutated['uid'] === undefined ? ['uid'] : [];
  for (const field of ['namespace', ...uid, ...serverOwnedFields]) {
    if (before[field] === undefined) delete metadata[field];
    else metadata[field] = before[field];
  }
  return metadata;
}
