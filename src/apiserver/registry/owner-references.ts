import type { ApiObject, NewObject, OwnerReference } from '../../api/types/meta.ts';

/**
 * Removes duplicate owner references and warns the client. `phase` says when they appeared, if it was not in
 * the request itself.
 */
export function withoutRepeatedOwners<T extends ApiObject | NewObject<ApiObject>>(
  object: T,
  warn: (message: string) => void,
  phase = '',
): T {
  const { ownerReferences = [] } = object.metadata;
  if (ownerReferences.length < 2) return object;
  const owners: OwnerReference[] = [];
  const repeated: string[] = [];
  const seen = new Set<string>();
  for (const owner of ownerReferences) {
    const text = JSON.stringify(owner, Object.keys(owner).toSorted());
    if (seen.has(text)) repeated.push(owner.uid);
    else owners.push(owner);
    seen.add(text);
  }
  if (repeated.length === 0) return object;
  warn(
    `.metadata.ownerReferences contains duplicate entries${phase}; API server dedups owner references in 1.20+, and may reject such requests as early as 1.24; please fix your requests; duplicate UID(s) observed: [${repeated.join(' ')}]`,
  );
  return { ...object, metadata: { ...object.metadata, ownerReferences: owners } };
}
