import { describe, expect, it } from 'vitest';

import { AuthRules } from '../../../sim/checks/checkers/auth-rules.ts';
import { LeaseRules } from '../../../sim/checks/checkers/lease-rules.ts';
import { MutualExclusion } from '../../../sim/checks/checkers/mutual-exclusion.ts';
import { SnapshotsMatch } from '../../../sim/checks/checkers/snapshots-match.ts';
import { VersionRules } from '../../../sim/checks/checkers/version-rules.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { LeaseId } from '../../../src/etcd/client/client.ts';
import type { Request, RequestAuth } from '../../../src/etcd/member/request.ts';
import type { AuthRequest } from '../../../src/mvcc/auth/auth-request.ts';
import { permissionTypes } from '../../../src/mvcc/auth/auth-types.ts';
import type { Event } from '../../../src/mvcc/types.ts';
import { emptyConfState } from '../../../src/raft/storage.ts';
import { index, term, type MemberId } from '../../../src/raft/types.ts';
import { a, applied, b, put, remove, firstViolation, type Fact } from './checker-facts.ts';

let entries = 0;
function requestApplied(request: Request, events: Event[] = [], auth?: RequestAuth): Fact {
  const at = events[0]?.kv.modRevision ?? 1;
  return { type: 'request-applied', member: a, index: index(++entries), request, auth, events, revision: at };
}

describe('lease-rules', () => {
  const id = 7n as LeaseId;
  const call = (what: 'grant' | 'keep-alive' | 'revoke'): Fact => ({
    type: 'lease-call',
    client: 'c',
    call: what,
    lease: id,
  });
  const returns = (outcome: (Fact & { type: 'lease-return' })['outcome']): Fact => ({
    type: 'lease-return',
    client: 'c',
    outcome,
  });
  const granted = [call('grant'), 10, returns({ type: 'granted', lease: id, ttlSeconds: 6 })];
  const renewed = (ttlSeconds: number): Fact => returns({ type: 'renewed', ttlSeconds });
  const ends = (...events: Event[]): Fact => requestApplied({ type: 'lease-revoke', id }, events);
  const attached = [put('k1', 'x', 2, id), put('k2', 'x', 3, id)] as const;
  const check = (...facts: (Fact | number)[]): string | undefined =>
    firstViolation(new LeaseRules(), [...granted, ...facts]);

  it('reports a revocation that takes several revisions', () => {
    const before = requestApplied({ type: 'compact', revision: 1 }, [attached[1]]);
    expect(check(call('revoke'), before, ends(remove('k1', 4), remove('k2', 4)))).toBeUndefined();
    expect(check(call('revoke'), before, ends(remove('k2', 5)))).toContain('deleted in 2 revisions up to 5');
  });

  it('reports a lease that expires before its acknowledged TTL', () => {
    expect(check(6000, ends())).toBeUndefined();
    expect(check(5980, ends())).toBe(
      'lease 7 expired at 5980 ms, but it was granted to c at 0 ms for 6 s and must not expire before 5994 ms',
    );
    expect(check(4000, call('keep-alive'), 4100, renewed(6), 6000, ends())).toContain(
      'renewed by c at 4000 ms for 6 s',
    );
    expect(check(4000, call('keep-alive'), 4100, renewed(6), 10_000, ends())).toBeUndefined();
    expect(check(1000, call('revoke'), ends())).toBeUndefined();
  });

  it.each([
    [0.5, 5994],
    [1.1, 5449],
    [2, 5000],
  ])('allows for a clock with the rate %d, up to 1.2', (rate, earliestMillis) => {
    const fault: Fact = { type: 'clock-rate-set', rate };
    expect(check(fault, earliestMillis + 1, ends())).toBeUndefined();
    expect(check(fault, earliestMillis - 1, ends())).toContain(`must not expire before ${earliestMillis} ms`);
  });

  it('requires all keys of a lease to be deleted with it, atomically and permanently', () => {
    const prefix = [applied(2, attached[0]), applied(3, attached[1]), 9000];
    const gone = [remove('k1', 4), remove('k2', 4)];
    expect(check(...prefix, applied(4, ...gone), ends(...gone))).toBeUndefined();
    expect(check(...prefix, applied(4, remove('k1', 4)), ends(remove('k1', 4)))).toBe(
      'lease 7 ended at revision 4, which deletes 1 keys, but its key k2 still exists',
    );
    expect(check(...prefix, applied(4, ...gone), ends(...gone), applied(5, put('k1', 'y', 5, id)))).toContain(
      'k1 was put with lease 7 at revision 5, but the lease had ended at 9000 ms',
    );
    // A key that was overwritten without the lease survives.
    expect(
      check(...prefix, applied(4, put('k2', 'y', 4)), applied(5, remove('k1', 5)), ends(remove('k1', 5))),
    ).toBeUndefined();
  });

  it('allows a lease to end before its owner receives the grant', () => {
    const late = [call('grant'), 7000, ends(), 8000, returns({ type: 'granted', lease: id, ttlSeconds: 6 })];
    expect(firstViolation(new LeaseRules(), [...late, call('keep-alive'), renewed(0)])).toBeUndefined();
  });

  it('requires renewals to succeed exactly while the lease exists', () => {
    expect(check(6000, ends(), 6100, call('keep-alive'), renewed(0))).toBeUndefined();
    expect(check(5900, call('keep-alive'), 6000, ends(), 6100, renewed(6))).toBeUndefined();
    expect(check(6000, ends(), 6100, call('keep-alive'), renewed(6))).toBe(
      'c renewed lease 7 at 6100 ms, but it had already ended at 6000 ms',
    );
    expect(check(1000, call('keep-alive'), renewed(0))).toBe(
      'lease 7 was reported gone to c at 1000 ms, but no revocation was applied',
    );
  });
});

describe('auth-rules', () => {
  const rules = (request: AuthRequest, auth?: RequestAuth): Fact =>
    requestApplied({ type: 'auth', request }, [], auth);
  const root = { username: 'root', authRevision: 9 };
  const permission = { key: 'k', rangeEnd: 'l', type: permissionTypes.readWrite };
  /** Six changes, which raise the auth revision to 7. */
  const set = [
    rules({ type: 'user-add', name: 'root', passwordHash: '', noPassword: false }),
    rules({ type: 'user-grant-role', name: 'root', role: 'root' }),
    rules({ type: 'role-add', name: 'writer' }),
    rules({ type: 'role-grant-permission', name: 'writer', permission }),
    rules({ type: 'user-add', name: 'u', passwordHash: '', noPassword: false }),
    rules({ type: 'user-grant-role', name: 'u', role: 'writer' }),
    rules({ type: 'enable' }),
  ];
  const writes = (key: string, at: number, auth?: RequestAuth): Fact =>
    requestApplied({ type: 'put', request: { key, value: encodeUtf8('x') } }, [put(key, 'x', at)], auth);
  const check = (...facts: Fact[]): string | undefined => firstViolation(new AuthRules(), [...set, ...facts]);
  const user = { username: 'u', authRevision: 7 };

  it('reports a write by a user without permission', () => {
    expect(check(writes('k1', 2, user), writes('z', 3, { ...root, authRevision: 7 }))).toBeUndefined();
    expect(check(writes('z', 2, user))).toBe(
      'the put that created revision 2 was applied for u, who has no write permission for z (roles: writer)',
    );
    expect(check(writes('k1', 2))).toBe(
      'the put that created revision 2 was applied without an authenticated user',
    );
    expect(firstViolation(new AuthRules(), [...set.slice(0, 6), writes('z', 2)])).toBeUndefined();
    const takenAway = rules(
      { type: 'role-revoke-permission', name: 'writer', key: 'k', rangeEnd: 'l' },
      root,
    );
    expect(check(takenAway, writes('k1', 2, { ...user, authRevision: 8 }))).toContain(
      'has no write permission for k1',
    );
    // A root-only request from another user changes nothing.
    const request = rules({ type: 'user-grant-role', name: 'u', role: 'root' }, user);
    expect(check(request, writes('z', 2, user))).toContain('has no write permission for z');
    // A rejected request has no events, so the checker ignores it.
    expect(
      check(requestApplied({ type: 'put', request: { key: 'z', value: encodeUtf8('x') } }, [], user)),
    ).toBeUndefined();
  });

  it('reports a read that was not permitted at any time during its call', () => {
    const call = (key) => ({ type: 'client-call', client: 'c', user: 'u', operation: { type: 'get', key } });
    const got = { type: 'client-return', client: 'c', outcome: { type: 'got' } };
    expect(check(call('k1'), got)).toBeUndefined();
    expect(check(call('z'), rules({ type: 'disable' }, root), got)).toBeUndefined();
    expect(check(call('z'), got)).toBe('u read z without permission');
  });

  it('reports a write that was authorized at an outdated auth revision', () => {
    const change = rules({ type: 'role-add', name: 'other' }, root);
    expect(check(change, writes('k1', 2, { ...user, authRevision: 8 }))).toBeUndefined();
    expect(check(change, writes('k1', 2, user))).toBe(
      'the put that created revision 2 was applied for u, who was authorized at auth revision 7, but the current auth revision is 8',
    );
  });

  it('allows lease expiry without a user', () => {
    expect(
      check(requestApplied({ type: 'lease-revoke', id: 1n as LeaseId }, [remove('z', 2)])),
    ).toBeUndefined();
  });
});

describe('mutual-exclusion', () => {
  const acquired = (holder: string, fence: number): Fact => ({
    type: 'lock-acquired',
    lock: '/lock/0/',
    holder,
    key: `/lock/0/${holder}`,
    fence,
  });
  const creates = (holder: string, at: number): Fact => applied(at, put(`/lock/0/${holder}`, holder, at));
  const deletes = (holder: string, at: number): Fact => applied(at, remove(`/lock/0/${holder}`, at));
  const check = (...facts: Fact[]): string | undefined => firstViolation(new MutualExclusion(), facts);

  it('reports a lock acquired while an older key exists', () => {
    const handover = [creates('a', 2), acquired('a', 2), creates('b', 3), deletes('a', 4), acquired('b', 3)];
    expect(check(...handover)).toBeUndefined();
    expect(check(creates('a', 2), acquired('a', 2), creates('b', 3), acquired('b', 3))).toBe(
      'b acquired /lock/0/ with /lock/0/b of revision 3, but the older key /lock/0/a of revision 2 still exists',
    );
    // A delayed response makes a client a stale holder, which its fencing token renders harmless.
    expect(check(...handover, acquired('c', 2))).toBeUndefined();
  });

  it('reports a write with an older fencing token after one with a newer token', () => {
    const writes = (value: string, at: number): Fact => applied(at, put('/guarded/0', value, at));
    expect(check(writes('2 x', 4), writes('2 y', 5), writes('3 x', 6))).toBeUndefined();
    expect(check(writes('3 x', 4), writes('2 y', 5))).toBe(
      '"2 y" was written to /guarded/0 at revision 5 with fencing token 2, after "3 x" with token 3 at revision 4: the writer had lost the lock',
    );
  });
});

describe('snapshots-match', () => {
  const history = [applied(2, put('k', '1', 2)), applied(3, put('x', '1', 3)), applied(4, remove('k', 4))];
  const taken = (at: number, pairs: readonly (readonly [string, string, number])[]): Fact => ({
    type: 'snapshot-taken',
    client: 'c',
    revision: at,
    pairs: new Map(pairs.map(([key, value, modRevision]) => [key, { value, modRevision }])),
  });
  const check = (fact: Fact): string | undefined => firstViolation(new SnapshotsMatch(), [...history, fact]);

  it('requires a snapshot to equal the store at its revision', () => {
    expect(
      check(
        taken(3, [
          ['k', '1', 2],
          ['x', '1', 3],
        ]),
      ),
    ).toBeUndefined();
    expect(check(taken(4, [['x', '1', 3]]))).toBeUndefined();
    expect(
      check(
        taken(4, [
          ['k', '1', 2],
          ['x', '1', 3],
        ]),
      ),
    ).toBe('the snapshot of revision 4 that c took has "1" of revision 2 in k, where the store had nothing');
    expect(check(taken(3, [['x', '1', 3]]))).toContain(
      'has nothing in k, where the store had "1" of revision 2',
    );
    expect(
      check(
        taken(4, [
          ['x', '1', 3],
          ['y', '1', 3],
        ]),
      ),
    ).toContain('contains y, which was never written');
  });
});

describe('version-rules', () => {
  const starts = (member: MemberId, release: string): Fact => ({
    type: 'log-opened',
    member,
    snapshot: { index: index(0), term: term(0), confState: emptyConfState },
    entries: [],
    release,
  });
  const version = (to: string): Fact => requestApplied({ type: 'cluster-version', version: to });
  const mixed = [starts(a, '3.6.0'), starts(b, '3.5.21'), version('3.5.0')];
  const check = (...facts: Fact[]): string | undefined => firstViolation(new VersionRules(), facts);

  it('allows a new cluster version only after the last member is upgraded', () => {
    expect(check(...mixed, version('3.6.0'))).toContain(
      `sets the cluster version to 3.6.0, which ${b} of release 3.5.21 does not support`,
    );
    expect(check(...mixed, starts(b, '3.6.0'), version('3.6.0'))).toBeUndefined();
  });

  it('allows a lower cluster version only after a downgrade request', () => {
    const downgrade = requestApplied({
      type: 'downgrade',
      downgrade: { enabled: true, targetVersion: '3.5.0' },
    });
    expect(check(starts(a, '3.6.0'), version('3.6.0'), version('3.5.0'))).toContain(
      'without a downgrade request',
    );
    expect(check(starts(a, '3.6.0'), version('3.6.0'), downgrade, version('3.5.0'))).toBeUndefined();
  });

  it('reports a feature that the cluster version does not support', () => {
    const checkpoint = requestApplied({
      type: 'lease-checkpoint',
      checkpoints: [{ id: 7n as LeaseId, remainingTtlSeconds: 5 }],
    });
    expect(check(...mixed, checkpoint)).toContain('which cluster version 3.5.0 does not support');
    expect(check(...mixed, starts(b, '3.6.0'), version('3.6.0'), checkpoint)).toBeUndefined();
  });
});
