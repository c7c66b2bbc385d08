import { describe, expect, it } from 'vitest';

import type { ApiObject } from '../../../src/api/types/meta.ts';
import { decideDependent, decideOwner } from '../../../src/controllers/housekeeping/garbage-decision.ts';
import type { OwnerState } from '../../../src/controllers/housekeeping/garbage-decision.ts';
import { ownedByWeb, pod, replicationController } from '../builders.ts';

const deletionTimestamp = '2026-11-23T00:00:00Z';
const reference = ownedByWeb.ownerReferences![0]!;

describe('decideDependent', () => {
  const owned = (states: readonly OwnerState[], more: Partial<ApiObject['metadata']> = {}): ApiObject =>
    pod('p', {
      metadata: {
        ownerReferences: states.map((_state, i) => ({ ...reference, uid: `owner-${i}` })),
        ...more,
      },
    });

  it.each<[string, OwnerState[], string]>([
    ['keeps an object without owners', [], 'keep'],
    ['keeps an object whose owner exists', ['present'], 'keep'],
    ['deletes an object whose owner is gone', ['absent'], 'delete'],
    ['deletes an object whose owners are all gone', ['absent', 'absent'], 'delete'],
    ['deletes an object whose owner is waiting for it', ['waiting'], 'delete'],
    ['removes only the reference to an absent owner', ['absent', 'present'], 'setOwners'],
    ['keeps an object if only one of its owners is waiting', ['waiting', 'present'], 'setOwners'],
    ['keeps an object whose owner kind is unknown', ['unknown'], 'keep'],
    ['does not delete an object that also has an unknown owner', ['absent', 'unknown'], 'setOwners'],
  ])('%s', (_name, states, action) => {
    const object = owned(states);
    const decision = decideDependent(object, states, []);
    expect(decision.action).toBe(action);
    if (decision.action === 'setOwners')
      expect(decision.ownerReferences).toEqual([object.metadata.ownerReferences![1]]);
  });

  it('keeps an object that is already terminating', () => {
    expect(decideDependent(owned(['absent'], { deletionTimestamp }), ['absent'], []).action).toBe('keep');
  });

  it('propagates foreground deletion and breaks ownership cycles', () => {
    const below = pod('below');
    expect(decideDependent(owned(['waiting']), ['waiting'], [below])).toEqual({
      action: 'delete',
      policy: 'Foreground',
      unblocks: false,
    });
    const above = pod('above', { metadata: { deletionTimestamp, finalizers: ['foregroundDeletion'] } });
    expect(decideDependent(owned(['waiting']), ['waiting'], [above])).toMatchObject({ unblocks: true });
    const ownerReferences = [{ ...reference, blockOwnerDeletion: false }];
    const unblocked = owned(['waiting'], { ownerReferences });
    expect(decideDependent(unblocked, ['waiting'], [above])).toMatchObject({ unblocks: false });
  });

  it("uses the propagation policy in the object's finalizers", () => {
    const orphaning = owned(['absent'], { finalizers: ['orphan'] });
    expect(decideDependent(orphaning, ['absent'], [])).toMatchObject({ policy: 'Orphan' });
    expect(decideDependent(owned(['absent']), ['absent'], [])).toMatchObject({ policy: 'Background' });
  });
});

describe('decideOwner', () => {
  const owner = (finalizers: readonly string[], isTerminating = true) => {
    const base = replicationController(1);
    return {
      ...base,
      metadata: { ...base.metadata, finalizers, ...(isTerminating ? { deletionTimestamp } : {}) },
    };
  };
  const dependents = [
    pod('a', { metadata: ownedByWeb }),
    pod('b', { metadata: { ...ownedByWeb, deletionTimestamp } }),
    pod('c', { metadata: { ownerReferences: [{ ...reference, blockOwnerDeletion: false }] } }),
  ];

  it('does nothing for an owner that is not terminating or has no such finalizer', () => {
    expect(decideOwner(owner(['orphan'], false), dependents).action).toBe('keep');
    expect(decideOwner(owner(['example.com/mine']), dependents).action).toBe('keep');
  });

  it('orphans all dependents', () => {
    expect(decideOwner(owner(['orphan']), dependents)).toEqual({ action: 'orphan', dependents });
  });

  it('waits only for blocking dependents', () => {
    expect(decideOwner(owner(['foregroundDeletion']), dependents)).toEqual({
      action: 'wait',
      dependents: [dependents[0], dependents[1]],
    });
    expect(decideOwner(owner(['foregroundDeletion']), [dependents[2]!])).toEqual({ action: 'release' });
  });
});
