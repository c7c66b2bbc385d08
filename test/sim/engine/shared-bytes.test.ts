import { expect, test } from 'vitest';

import { SharedBytes } from '../../../sim/engine/backend/shared-bytes.ts';

const record = (fill: number, length = 3000): Uint8Array => new Uint8Array(length).fill(fill);

test('shares only identical bytes', () => {
  const shared = new SharedBytes();
  const first = shared.share(7, 0, record(1));
  expect(shared.share(7, 0, record(1))).toBe(first);
  // A different part, a later revision in the same slot, and a member with diverging data.
  expect(shared.share(7, 1, record(2))).toEqual(record(2));
  expect(shared.share(7 + 4096, 0, record(3))).toEqual(record(3));
  expect(shared.share(7, 0, record(1))).not.toBe(first);
  expect(shared.share(7, 0, record(4))).toEqual(record(4));
});

test('copies a large value so that it does not retain its source buffer', () => {
  const slab = new Uint8Array(64 * 1024);
  expect(new SharedBytes().share(1, 0, slab.subarray(0, 3000)).buffer.byteLength).toBe(3000);
});
