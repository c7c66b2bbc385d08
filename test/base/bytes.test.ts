import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { readAllBytes, isZero } from '../../src/base/bytes.ts';
import { propertyRuns } from '../thorough.ts';

it('isZero finds a single non-zero byte at any alignment', async () => {
  await fc.assert(
    fc.property(
      fc.nat(12),
      fc.nat(40),
      fc.nat(40),
      fc.option(fc.tuple(fc.nat(39), fc.integer({ min: 1, max: 255 }))),
      (offset, length, from, other) => {
        fc.pre(from <= length);
        const bytes = new Uint8Array(new ArrayBuffer(offset + length), offset);
        if (other !== null && other[0] < length) bytes[other[0]] = other[1];
        expect(isZero(bytes, from)).toBe(bytes.subarray(from).every((byte) => byte === 0));
      },
    ),
    { numRuns: propertyRuns(2000) },
  );
});

it('readAllBytes reads up to its limit, and closes a longer body', async () => {
  let isClosed = false;
  async function* counting(until: number): AsyncGenerator<Uint8Array> {
    try {
      for (let next = 0; next < until; next++) yield new Uint8Array([next]);
    } finally {
      isClosed = true;
    }
  }
  expect([...(await readAllBytes(counting(Infinity), 3))]).toEqual([0, 1, 2, 3]);
  expect(isClosed).toBe(true);
  expect([...(await readAllBytes(counting(3), 3))]).toEqual([0, 1, 2]);
});
