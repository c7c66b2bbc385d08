import { conflict, unclassified } from '../../api/meta/errors.ts';
import { storageKey } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject, ObjectMeta } from '../../api/types/meta.ts';

/** The state that an object says it is from; '0' = none. @throws ApiError for what is no number */
export function objectVersionOf({ resourceVersion }: Partial<ObjectMeta>): string {
  if (resourceVersion === undefined || resourceVersion === '') return '0';
  if (/^\d+$/.test(resourceVersion)) return resourceVersion.replace(/^0+(?=\d)/, '');
  throw unclassified(`strconv.ParseUint: parsing ${JSON.stringify(resourceVersion)}: invalid syntax`);
}

/** Refuses to write what `next` names by its uid when that is gone, or another object has its name by now. @throws ApiError Conflict */
export function refuseOtherUid(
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
