import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { SharedParts } from '../../../sim/manifests/dumps/shared-parts.ts';

test('values stay equal to what was given, and in the same order', async () => {
  const { json } = fc.letrec((tie) => ({
    json: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(0, 'a', null),
      fc.array(tie('json'), { maxLength: 2 }),
      fc.dictionary(fc.constantFrom('a', 'b', '__proto__', 'constructor'), tie('json')),
    ),
  }));
  await fc.assert(
    fc.property(fc.array(json), (values) => {
      const [parts, before] = [new SharedParts(), JSON.stringify(values)];
      expect(JSON.stringify(values.map((value) => parts.of('group', value)))).toBe(before);
    }),
  );
});

test('replicas share their equal parts', () => {
  const parts = new SharedParts();
  const [first, second] = ['a', 'b'].map((nodeName) =>
    parts.of('web', { spec: { nodeName, containers: [{ name: 'web' }] } }),
  );
  expect(second.spec.nodeName).toBe('b');
  expect(second.spec.containers).toBe(first.spec.containers);
});
