import { labelEntriesOf, matchesLabelSelector } from '../api/meta/selector.ts';
import type { ApiObject, LabelSelector, OwnerReference } from '../api/types/meta.ts';

/** Returns the reference to the object's controller. There is at most one (metav1.GetControllerOf). */
export function controllerOf(object: ApiObject): OwnerReference | undefined {
  return object.metadata.ownerReferences?.find((owner) => owner.controller === true);
}

/** Returns the owner reference that a controller sets on the objects it creates (metav1.NewControllerRef). */
export function controllerReference(owner: ApiObject): OwnerReference {
  const { apiVersion, kind, metadata } = owner;
  const { name, uid } = metadata;
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

/** Returns a merge patch that sets the owners. It fails if the object has been modified or replaced. */
export function ownersPatch(object: ApiObject, ownerReferences: readonly OwnerReference[]): unknown {
  const { uid, resourceVersion } = object.metadata;
  return { metadata: { uid, resourceVersion, ownerReferences } };
}

/**
 * Matches an equality selector, as used by ReplicationControllers and Services. An empty one matches nothing.
 */
export function selectsLabels(
  selector: Readonly<Record<string, string>> | undefined,
  labels: Readonly<Record<string, string>> | undefined,
): boolean {
  const requirements = labelEntriesOf(selector ?? {});
  return requirements.length > 0 && requirements.every(([key, value]) => labels?.[key] === value);
}

/** Objects classified by their relation to an owner (controller_ref_manager.go: ClaimObject). */
export interface Claims<D extends ApiObject> {
  readonly owned: readonly D[];
  /** Matching orphans, to be adopted if the owner still exists. */
  readonly adopt: readonly D[];
  /** Controlled objects that no longer match. */
  readonly release: readonly D[];
}

/**
 * Classifies objects in the owner's namespace. An undefined selector matches nothing, and a terminating owner
 * neither adopts nor releases.
 */
export function claimsOf<D extends ApiObject>(
  owner: ApiObject,
  selector: LabelSelector | undefined,
  objects: Iterable<D>,
): Claims<D> {
  const owned: D[] = [];
  const adopt: D[] = [];
  const release: D[] = [];
  const isTerminating = owner.metadata.deletionTimestamp !== undefined;
  for (const object of objects) {
    const controller = controllerOf(object);
    const isControlled = controller?.uid === owner.metadata.uid;
    if (controller !== undefined && !isControlled) continue;
    const matches = selector !== undefined && matchesLabelSelector(selector, object.metadata.labels);
    if (isControlled) {
      if (matches) owned.push(object);
      else if (!isTerminating) release.push(object);
    } else if (matches && !isTerminating && object.metadata.deletionTimestamp === undefined) {
      adopt.push(object);
    }
  }
  return { owned, adopt, release };
}
