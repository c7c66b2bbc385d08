import { expect, it, vi } from 'vitest';

import { expectationExpiryMillis, Expectations } from '../../src/controllers/expectations.ts';
import { PodControl } from '../../src/controllers/pod-control.ts';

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
    const context = { client: { resource: () => ({ create }) }, recorder: { record() {} } };
    const queue = { addAfter: vi.fn() };
    const owner = { metadata: { namespace: 'default', name: 'db', uid: 'uid' } };
    await new PodControl(context, queue, expectations).create(owner, [{ metadata: { name: 'db-0' } }]);
    expect(queue.addAfter.mock.calls).toEqual(requeues);
  },
);
