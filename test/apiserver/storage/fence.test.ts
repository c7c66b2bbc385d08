import { describe, expect, it } from 'vitest';

import { fencingTokenHeader, fencingTokenOf } from '../../../src/api/meta/fencing-token.ts';
import type { Lease } from '../../../src/api/types/coordination.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';

const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
const maps = '/api/v1/namespaces/default/configmaps';

function held(holderIdentity: string, leaseTransitions: number): Json {
  const metadata = { name: 'boss', namespace: 'kube-system' };
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata,
    spec: { holderIdentity, leaseTransitions },
  };
}

/** Returns request options with the fencing token of a lease. */
const as = (lease: Json) => ({
  headers: { [fencingTokenHeader]: fencingTokenOf(lease as unknown as Lease) },
});
const named = (name: string, data: Json = {}): Json => ({ metadata: { name }, data });

async function change(h: Harness, { spec }: Json): Promise<void> {
  expect((await h.patch(`${leases}/boss`, { spec })).status).toBe(200);
}

describe('a write with a fencing token', () => {
  it('is rejected for every verb once the leader has changed, while other writes succeed', async () => {
    const h = await Harness.start();
    const [a, b] = [held('a b', 0), held('b', 1)];
    await h.must('POST', leases, a);
    await h.must('POST', maps, named('one'), as(a));
    await h.must('PUT', `${maps}/one`, named('one', { k: 'v' }), as(a));
    expect((await h.call('POST', maps, named('two'), as(b))).status).toBe(409);

    await change(h, b);
    const late = [
      await h.call('POST', maps, named('two'), as(a)),
      await h.call('PUT', `${maps}/one`, named('one', { k: 'late' }), as(a)),
      await h.call('PUT', `${maps}/one`, named('one', { k: 'v' }), as(a)),
      await h.call('DELETE', `${maps}/one`, undefined, as(a)),
    ];
    for (const { status, json } of late) {
      expect([status, json['reason']]).toEqual([409, 'Conflict']);
      expect(json['message']).toBe(
        'Operation cannot be fulfilled on leases.coordination.k8s.io "boss": the write belongs to a leadership term that has ended',
      );
    }
    expect((await h.get(`${maps}/one`)).json['data']).toEqual({ k: 'v' });
    await h.must('POST', maps, named('two'), as(b));
    await h.must('PUT', `${maps}/two`, named('two', { k: 'anybody' }));
  });

  it('is rejected if there is no leader, or the same holder has a new term', async () => {
    const h = await Harness.start();
    await h.must('POST', leases, held('a', 0));
    await change(h, held('', 0));
    expect((await h.call('POST', maps, named('one'), as(held('a', 0)))).status).toBe(409);
    await change(h, held('a', 1));
    expect((await h.call('POST', maps, named('one'), as(held('a', 0)))).status).toBe(409);
    await h.must('POST', maps, named('one'), as(held('a', 1)));
    await h.must('DELETE', `${leases}/boss`);
    expect((await h.call('POST', maps, named('two'), as(held('a', 1)))).status).toBe(409);
  });

  it('reports its own conflicts normally, and is rejected if the token is malformed', async () => {
    const h = await Harness.start();
    const a = held('a', 0);
    await h.must('POST', leases, a);
    await h.must('POST', maps, named('one'), as(a));
    expect((await h.call('POST', maps, named('one'), as(a))).json['reason']).toBe('AlreadyExists');
    const wrong = await h.call('POST', maps, named('two'), { headers: { [fencingTokenHeader]: 'boss' } });
    expect([wrong.status, wrong.json['message']]).toEqual([
      400,
      'invalid fencing token "boss": expected NAMESPACE/NAME/TRANSITIONS/HOLDER',
    ]);
  });
});
