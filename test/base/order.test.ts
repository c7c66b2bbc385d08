import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { compareStrings, sortStrings } from '../../src/base/order.ts';

it('sorts short and long lists of strings by code unit', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: 'binary' }), { maxLength: 24, size: 'max' }), (texts) => {
      expect(sortStrings([...texts])).toEqual(texts.toSorted(compareStrings));
    }),
  );
});
