import type { ApiObject, OwnerReference } from '../../api/types/meta.ts';
import type { PropagationPolicy } from '../../client/api-client.ts';

/**
 * The state of an owner. `waiting` means that it is in foreground deletion. `unknown` means that its kind is
 * not served, which never causes a deletion.
 */
export type OwnerState = 'present' | 'waiting' | 'absent' | 'unknown';

export type DependentDecision =
  | { readonly action: 'keep' }
  /**
   * With `unblocks`, first clear blockOwnerDeletion to break a cycle, because a dependent is itself waiting.
   */
  | { readonly action: 'delete'; readonly policy: PropagationPolicy; readonly unblocks: boolean }
  /** Some owners remain, so only the references to the others are removed. */
  | { readonly action: 'setOwners'; readonly ownerReferences: readonly OwnerReference[] };

/**
 * Decides what to do with an object, given its owners' states in reference order and its own dependents
 * (garbagecollector.go: attemptToDeleteItem).
 */
export function decideDependent(
  object: ApiObject,
  states: readonly OwnerState[],
  dependents: readonly ApiObject[],
): DependentDecision {
  const { deletionTimestamp, ownerReferences = [], finalizers = [] } = object.metadata;
  if (deletionTimestamp !== undefined) return { action: 'keep' };
  const remaining = ownerReferences.filter((_owner, i) => states[i] === 'present' || states[i] === 'unknown');
  if (remaining.length === ownerReferences.length) return { action: 'keep' };
  if (remaining.length > 0) return { action: 'setOwners', ownerReferences: remaining };
  if (states.includes('waiting') && dependents.length > 0) {
    const blocks = ownerReferences.some(({ blockOwnerDeletion }) => blockOwnerDeletion === true);
    return {
      action: 'delete',
      policy: 'Foreground',
      unblocks: blocks && dependents.some(waitsForDependents),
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
  /** Remove the owner reference from these dependents, and then the finalizer. */
  | { readonly action: 'orphan'; readonly dependents: readonly ApiObject[] }
  /** Wait until these dependents are deleted. */
  | { readonly action: 'wait'; readonly dependents: readonly ApiObject[] }
  | { readonly action: 'release' };

/**
 * Decides how to process the finalizers of a terminating owner (metav1.FinalizerOrphanDependents and
 * FinalizerDeleteDependents).
 */
export function decideOwner(owner: ApiObject, dependents: readonly ApiObject[]): OwnerDecision {
  const { deletionTimestamp, finalizers = [], uid } = owner.metadata;
  if (deletionTimestamp === undefined) return { action: 'keep' };
  if (finalizers.includes('orphan')) return { action: 'orphan', dependents };
  if (!finalizers.includes('foregroundDeletion')) return { action: 'keep' };
  const blocking = dependents.filter(({ metadata }) =>
    metadata.ownerReferences?.some(
      (reference) => reference.uid === uid && reference.blockOwnerDeletion === true,
    ),
  );
  return blocking.length === 0 ? { action: 'release' } : { action: 'wait', dependents: blocking };
}

export function waitsForDependents({ metadata }: ApiObject): boolean {
  return (
    metadata.deletionTimestamp !== undefined && metadata.finalizers?.includes('foregroundDeletion') === true
  );
}
