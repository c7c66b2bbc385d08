import { expect, it, vi } from 'vitest';

import { expectationExpiryMillis, Expectations } from '../../src/controllers/expectations.ts';
import { PodControl } from '../../src/controllers/pod-control.ts';

const owner = { metadata: { namespace: 'default', name: 'db', uid: 'uid' } };

function contextOf(client, cached = undefined) {
  const informers = { get: () => ({ lister: { get: () => cached } }) };
  return { client: { resource: () => client }, informers, recorder: { record() {} } };
}

it.each([
  [false, [['default/db', expectationExpiryMillis]]],
  [true, []],
])(
  'requeues the owner of a created pod at expiry, unless it is observed: %s',
  async (isObserved, requeues) => {
    const expectations = new Expectations({ monotonicMillis: () => 0 });
    const create = async (pod) => {
      if (isObserved) expectations.creationObserved('uid');
      return pod;
    };
    const queue = { addAfter: vi.fn() };
    await new PodControl(contextOf({ create }), queue, expectations).create(owner, [
      { metadata: { name: 'db-0' } },
    ]);
    expect(queue.addAfter.mock.calls).toEqual(requeues);
  },
);

it.each([
  ['running', { uid: 'pod' }, false],
  ['terminating', { uid: 'pod', deletionTimestamp: '2026-01-01T00:00:00Z' }, true],
  ['a terminating predecessor', { uid: 'old', deletionTimestamp: '2026-01-01T00:00:00Z' }, false],
])('expects a deletion unless the cache already shows it: %s', async (_, metadata, isSatisfied) => {
  const expectations = new Expectations({ monotonicMillis: () => 0 });
  const control = new PodControl(contextOf({ async delete() {} }, { metadata }), {}, expectations);
  await control.delete(owner, [{ metadata: { namespace: 'default', name: 'db-0', uid: 'pod' } }]);
  expect(expectations.satisfied('uid')).toBe(isSatisfied);
});
