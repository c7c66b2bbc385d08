import type { ApiObject, OwnerReference } from '../../api/types/meta.ts';
import type { PropagationPolicy } from '../../client/api-client.ts';

/**
 * What is known of an owner. `waiting`: it is being deleted, and goes after what it owns. `unknown` is a kind that is not served here,
 * and is never held against anyone.
 */
export type OwnerState = 'present' | 'waiting' | 'absent' | 'unknown';

export type DependantDecision =
  | { readonly action: 'keep' }
  /** `unblocks`: first it says that no owner need wait for it, for one that it owns waits for others itself. */
  | { readonly action: 'delete'; readonly policy: PropagationPolicy; readonly unblocks: boolean }
  /** Some owners are left; the references to the others go. */
  | { readonly action: 'setOwners'; readonly ownerReferences: readonly OwnerReference[] };

/**
 * What becomes of an object whose owners are in these states, in the order of its references; `dependants` are its own
 * (garbagecollector.go: attemptToDeleteItem).
 */
export function decideDependant(
  object: ApiObject,
  states: readonly OwnerState[],
  dependants: readonly ApiObject[],
): DependantDecision {
  const { deletionTimestamp, ownerReferences = [], finalizers = [] } = object.metadata;
  if (deletionTimestamp !== undefined) return { action: 'keep' };
  const left = ownerReferences.filter((_owner, i) => states[i] === 'present' || states[i] === 'unknown');
  if (left.length === ownerReferences.length) return { action: 'keep' };
  if (left.length > 0) return { action: 'setOwners', ownerReferences: left };
  if (states.includes('waiting') && dependants.length > 0) {
    const blocks = ownerReferences.some(({ blockOwnerDeletion }) => blockOwnerDeletion === true);
    return {
      action: 'delete',
      policy: 'Foreground',
      unblocks: blocks && dependants.some(waitsForDependants),
    };
  }
  const policy = finalizers.includes('orphan')
    ? 'Orphan'
    : finalizers.includes('foregroundDeletion')
      ? 'Foreground'
      : 'Background';
  return { action: 'delete', policy, unblocks: false };
}

export type OwnerDecision =
  | { readonly action: 'keep' }
  /** Takes the owner out of these dependants, then lets it go. */
  | { readonly action: 'orphan'; readonly dependants: readonly ApiObject[] }
  /** It goes after these. */
  | { readonly action: 'wait'; readonly dependants: readonly ApiObject[] }
  | { readonly action: 'release' };

/** What an owner that is being deleted asks for by its finalizers (metav1.FinalizerOrphanDependents and -DeleteDependents). */
export function decideOwner(owner: ApiObject, dependants: readonly ApiObject[]): OwnerDecision {
  const { deletionTimestamp, finalizers = [], uid } = owner.metadata;
  if (deletionTimestamp === undefined) return { action: 'keep' };
  if (finalizers.includes('orphan')) return { action: 'orphan', dependants };
  if (!finalizers.includes('foregroundDeletion')) return { action: 'keep' };
  const blocking = dependants.filter(({ metadata }) =>
    metadata.ownerReferences?.some(
      (reference) => reference.uid === uid && reference.blockOwnerDeletion === true,
    ),
  );
  return blocking.length === 0 ? { action: 'release' } : { action: 'wait', dependants: blocking };
}

export function waitsForDependants({ metadata }: ApiObject): boolean {
  return (
    metadata.deletionTimestamp !== undefined && metadata.finalizers?.includes('foregroundDeletion') === true
  );
}
