import { conflict, unclassified } from '../../api/meta/errors.ts';
import { storageKey } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject, ObjectMeta } from '../../api/types/meta.ts';

/**
 * Returns an object's normalized resourceVersion, or '0' if it has none. Throws ApiError if it is not a
 * number.
 */
export function objectVersionOf({ resourceVersion }: Partial<ObjectMeta>): string {
  if (resourceVersion === undefined || resourceVersion === '') return '0';
  if (/^\d+$/.test(resourceVersion)) return resourceVersion.replace(/^0+(?=\d)/, '');
  throw unclassified(`strconv.ParseUint: parsing ${JSON.stringify(resourceVersion)}: invalid syntax`);
}

/** Throws ApiError Conflict if `next` has a UID and the stored object is missing or has a different one. */
export function checkUid(
  resource: Resource,
  next: Partial<ObjectMeta>,
  current: ApiObject | undefined,
): void {
  const { name = '', namespace = '' } = current?.metadata ?? next;
  const uid = current?.metadata.uid ?? '';
  if (next.uid === undefined || next.uid === '' || next.uid === uid) return;
  const key = storageKey(resource, namespace, name);
  throw conflict(
    resource,
    name,
    `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: UID in precondition: ${next.uid}, UID in object meta: ${uid}`,
  );
}
