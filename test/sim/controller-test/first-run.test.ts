import { expect, it } from 'vitest';

import { comparisonOf } from '../../../sim/controller-test/first-run.ts';

const edit = { verb: 'update', field: 'spec.taints' };

it.each([
  [[{ verb: 'create' }], true],
  [[edit], true],
  [[edit, { verb: 'create', name: 'ignored' }], false],
  [[{ verb: 'create', name: 'varying' }], false],
  [[{ verb: 'status', field: 'status.phase' }], false],
  [[{ verb: 'update', field: 'metadata.finalizers' }], false],
])('decides whether the work of %j is compared', (writes, isCompared) => {
  const events = writes.map((one) => ({ kind: 'Node', name: 'a', change: 1, isByController: true, ...one }));
  const reference = { states: [{ change: 1, objects: {} }], noise: { counts: ['Node varying'] } };
  expect(comparisonOf({ events }, reference, ['*/ignored']).hasCreations).toBe(isCompared);
});
