import { describe, expect, it } from 'vitest';

import { NoZombieWrites } from '../../../../sim/checks/checkers/no-zombie-writes.ts';
import type { ApiRequest } from '../../../../sim/cluster/api-request.ts';
import type { Lease } from '../../../../src/api/types/coordination.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { firstViolation, type Fact } from '../checker-facts.ts';

describe('no-zombie-writes', () => {
  const metadata = { namespace: 'kube-system', uid: '1', resourceVersion: '', creationTimestamp: '' };
  const held = (holderIdentity: string, revision: number): Fact => {
    const object: Lease = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { ...metadata, name: 'kube-scheduler' },
      spec: { holderIdentity },
    };
    return { type: 'object-changed', change: 'MODIFIED', object, revision };
  };
  const wrote = (host: string, sentAtMillis: number, revision: number, subresource?: string): Fact => {
    const verb = subresource === undefined ? 'delete' : 'create';
    const request = { user: 'system:kube-scheduler', host, sentAtMillis, verb, subresource } as ApiRequest;
    const object: ApiObject = { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, name: 'p' } };
    return { type: 'object-changed', change: 'MODIFIED', object, revision, request };
  };
  const check = (...facts: (Fact | number)[]): string | undefined =>
    firstViolation(new NoZombieWrites(), [held('a_1', 2), wrote('a', 1, 3), 10, held('b_1', 10), ...facts]);

  it('reports a delete, binding or eviction of an old leader after the first write of its successor', () => {
    expect(check(wrote('a', 5, 11), wrote('b', 11, 12))).toBeUndefined();
    expect(check(wrote('b', 11, 12, 'binding'), wrote('a', 5, 13))).toBe(
      '"delete Pod kube-system/p" by a_1 took effect at revision 13, but b_1 has led kube-scheduler since revision 10 and had written at revision 12: create binding of Pod kube-system/p',
    );
    expect(check(wrote('b', 11, 12), wrote('a', 5, 13, 'eviction'))).toContain('"create eviction of Pod');
  });

  it('attributes a write to the term in which it was sent', () => {
    const again = [wrote('b', 11, 12), 20, held('a_2', 20)];
    expect(check(...again, wrote('a', 21, 21))).toBeUndefined();
    expect(check(...again, wrote('a', 5, 21))).toContain('by a_1 took effect at revision 21');
  });
});
