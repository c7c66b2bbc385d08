/** Owner references without a `uid`, which a manifest cannot know. The operator looks up the owner's. */

import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import type { ApiObject, NewObject, OwnerReference } from '../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../src/base/result.ts';
import type { Kinds } from './kinds.ts';
import { identityOf, titleOf, type Manifest, type Owner } from './manifest.ts';

/** Returns the owners that an object names without a UID. */
export function ownersOf(
  object: NewObject<ApiObject>,
  kinds: Kinds,
): Result<readonly Owner[], ManifestError> {
  const owners: Owner[] = [];
  const references: unknown = object.metadata.ownerReferences;
  for (const [index, reference] of (Array.isArray(references) ? references : []).entries()) {
    const { apiVersion, kind, name, uid } = (reference ?? {}) as Partial<OwnerReference>;
    // Validation reports an incomplete reference.
    if (uid !== undefined || typeof apiVersion !== 'string' || typeof kind !== 'string' || name === undefined)
      continue;
    const resource = kinds.resourceOf({ apiVersion, kind, metadata: { name } });
    if (!resource.ok) {
      const message = `${titleOf(object)}: its owner ${resource.error.message}`;
      return err({ path: ['metadata', 'ownerReferences', index], message });
    }
    owners.push({ index, resource: resource.value, name });
  }
  return ok(owners);
}

/** Returns the object with the given UID for each of `owners`. */
export function withOwnerUids(
  { object, owners = [] }: Manifest,
  uids: readonly string[],
): NewObject<ApiObject> {
  if (owners.length === 0) return object;
  const ownerReferences = [...object.metadata.ownerReferences!];
  for (const [i, { index }] of owners.entries())
    ownerReferences[index] = { ...ownerReferences[index]!, uid: uids[i]! };
  return { ...object, metadata: { ...object.metadata, ownerReferences } };
}

/** Moves each owner before its first dependent, and keeps the order otherwise. */
export function ownersFirst(manifests: readonly Manifest[]): readonly Manifest[] {
  const byIdentity = new Map(manifests.map((manifest) => [identityOf(manifest), manifest]));
  const visited = new Set<Manifest>();
  const visit = (manifest: Manifest | undefined): readonly Manifest[] => {
    if (manifest === undefined || visited.has(manifest)) return [];
    visited.add(manifest);
    const owners = (manifest.owners ?? []).flatMap(({ resource, name }) => {
      const object = {
        ...manifest.object,
        kind: resource.kind,
        metadata: { ...manifest.object.metadata, name },
      };
      return visit(byIdentity.get(identityOf({ object, resource })));
    });
    return [...owners, manifest];
  };
  return manifests.flatMap(visit);
}
