import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { applyChange, checkHosts, readChange } from '../../src/cluster/revocation/revocation-changes.ts';
import {
  emptyList,
  matcherOf,
  mergeLists,
  readList,
  revocationsMax,
} from '../../src/cluster/revocation/revocation-list.ts';

const admin = { user: 'kubernetes-admin', serial: 'ad', issuedAtMillis: 0 };
const apply = (list, nowMillis, change, caller = admin) =>
  applyChange(
    list,
    readChange(encodeUtf8(JSON.stringify({ action: 'revoke', ...change }))),
    caller,
    nowMillis,
  );
const kim = { kind: 'user', name: 'kim' };

describe('a list of revocations', () => {
  it.each([
    [{ user: 'system:node:a', issuedAtMillis: 9000 }, true],
    [{ user: 'system:node:ab' }, false],
    [{ user: 'system:kube-proxy', holder: 'system:node:a' }, true],
    [{ user: 'system:kube-proxy', holder: 'system:node:b', issuedAtMillis: 0 }, false],
    [{ user: 'system:kube-proxy', issuedAtMillis: 0 }, true],
    [{ user: 'system:kube-proxy', issuedAtMillis: 2000 }, false],
    [{ user: 'system:bootstrap:abcdef', issuedAtMillis: 1000 }, true],
    [{ user: 'system:bootstrap:abcdef', issuedAtMillis: 2000 }, false],
  ])('for a node matches %j: %s', (credential, isRevoked) => {
    expect(matcherOf(apply(emptyList, 1000, { kind: 'node', name: 'a' }))(credential)).toBe(isRevoked);
  });

  it('merges to the latest state in any order, even if a clock went back', () => {
    const barred = apply(emptyList, 5000, kim);
    const reinstated = apply(barred, 1000, { ...kim, action: 'reinstate' });
    const history = [emptyList, barred, reinstated, apply(reinstated, 500, kim)];
    history.push(apply(history[3], 9000, { action: 'forget', beforeMillis: 6000 }));
    history.push(apply(history[4], 100, kim));
    for (const [i, one] of history.entries())
      for (const [j, other] of history.entries())
        expect(mergeLists(one, other)).toEqual(history[Math.max(i, j)]);
    const matches = (issuedAtMillis) =>
      history.map((list) => matcherOf(list)({ user: 'kim', issuedAtMillis }));
    expect(matches(5000)).toEqual([false, true, true, true, false, true]);
    expect(matches(6000)).toEqual([false, true, false, true, false, true]);
  });

  it('keeps one certificate of the administrator, even if two administrators race', () => {
    const change = { kind: 'user', name: admin.user, keepsCurrent: true };
    const other = { ...admin, serial: 'b' };
    const list = apply(emptyList, 1000, change);
    expect([admin, other, { ...other, issuedAtMillis: 2000 }].map(matcherOf(list))).toEqual([
      false,
      true,
      false,
    ]);
    expect(() => apply(list, 1000, change, other)).toThrow('last administrator');
  });

  it('is bounded, until old entries are forgotten', () => {
    const [entry] = apply(emptyList, 1000, kim).entries;
    const entries = Array.from({ length: revocationsMax }, (_, i) => ({ ...entry, name: `user-${i}` }));
    const full = apply(emptyList, 1000, { action: 'import', list: { ...emptyList, entries } });
    expect(() => apply(full, 2000, kim)).toThrow('cannot keep more than 1000');
    expect(
      apply(apply(full, 2000, { action: 'forget', beforeMillis: 2000 }), 2000, kim).entries,
    ).toHaveLength(1);
    for (const key of Object.keys(entry))
      expect(readList({ ...emptyList, entries: [{ ...entry, [key]: -1 }] })).toBeUndefined();
  });

  it.each([
    [{ kind: 'certificate', name: 'ad' }, 'last administrator'],
    [{ kind: 'user', name: admin.user }, '--keep-current'],
    [{ kind: 'user', name: 'system:kube-scheduler' }, 'belongs to the cluster'],
    [{ kind: 'user', name: 'system:server:h1' }, 'belongs to the cluster'],
    [{ ...kim, keepsCurrent: true }, 'a certificate of that user'],
    [{ ...kim, action: 'reinstate' }, 'is not barred'],
    [{ kind: 'user', name: '' }, 'invalid user'],
    [{ kind: 'user', name: 'a'.repeat(257) }, 'invalid user'],
    [{ kind: 'node', name: 'a/b' }, 'invalid node'],
    [{ kind: 'certificate', name: 'f'.repeat(64) }, 'expected a serial number'],
    [{ kind: 'server', name: 'h1' }, 'invalid request'],
    [{ action: 'import', list: { ...emptyList, version: 2 } }, 'invalid list'],
    [{ action: 'forget', beforeMillis: 2000 }, 'in the future'],
  ])('rejects the change %j', (change, message) => {
    expect(() => apply(emptyList, 1000, change)).toThrow(message);
  });

  it('never gets a credential that a server needs', () => {
    const survey = { hosts: [{ role: 'server', name: 'h1' }], serials: new Map([['a', 'h1']]) };
    for (const target of [
      { kind: 'certificate', name: 'a' },
      { kind: 'node', name: 'h1' },
    ])
      expect(() => checkHosts(target, survey)).toThrow('drydock server remove');
  });
});
