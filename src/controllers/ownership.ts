import { matchesLabelSelector } from '../api/meta/selector.ts';
import type { ApiObject, LabelSelector, OwnerReference } from '../api/types/meta.ts';

/** The owner that controls the object; there is at most one (metav1.GetControllerOf). */
export function controllerOf(object: ApiObject): OwnerReference | undefined {
  return object.metadata.ownerReferences?.find((owner) => owner.controller === true);
}

/** The reference a controller writes into what it creates (metav1.NewControllerRef). */
export function controllerReference(owner: ApiObject): OwnerReference {
  const { apiVersion, kind, metadata } = owner;
  const { name, uid } = metadata;
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

/** A merge patch that sets the owners, and fails if the object has changed or is another by now. */
export function ownersPatch(object: ApiObject, ownerReferences: readonly OwnerReference[]): unknown {
  const { uid, resourceVersion } = object.metadata;
  return { metadata: { uid, resourceVersion, ownerReferences } };
}

/** Equality selectors, as replication controllers and services have them. An empty one selects nothing. */
export function selectsLabels(
  selector: Readonly<Record<string, string>> | undefined,
  labels: Readonly<Record<string, string>> | undefined,
): boolean {
  const wanted = Object.entries(selector ?? {});
  return wanted.length > 0 && wanted.every(([key, value]) => labels?.[key] === value);
}

/** What objects are to an owner (controller_ref_manager.go: ClaimObject). */
export interface Claims<D extends ApiObject> {
  readonly owned: readonly D[];
  /** Orphans that match: ours if the owner still lives. */
  readonly adopt: readonly D[];
  /** Ours, but they match no longer. */
  readonly release: readonly D[];
}

/** Sorts objects of the owner's namespace. An absent selector selects nothing; an owner that is going adopts and releases nothing. */
export function claimsOf<D extends ApiObject>(
  owner: ApiObject,
  selector: LabelSelector | undefined,
  objects: Iterable<D>,
): Claims<D> {
  const owned: D[] = [];
  const adopt: D[] = [];
  const release: D[] = [];
  const isGoing = owner.metadata.deletionTimestamp !== undefined;
  for (const object of objects) {
    const controller = controllerOf(object);
    const isOurs = controller?.uid === owner.metadata.uid;
    if (controller !== undefined && !isOurs) continue;
    const matches = selector !== undefined && matchesLabelSelector(selector, object.metadata.labels);
    if (isOurs) {
      if (matches) owned.push(object);
      else if (!isGoing) release.push(object);
    } else if (matches && !isGoing && object.metadata.deletionTimestamp === undefined) {
      adopt.push(object);
    }
  }
  return { owned, adopt, release };
}
