import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { UnreadBytes } from '../../src/streaming/unread-bytes.ts';

it('returns the bytes in order, and never modifies those already returned', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.uint8Array(), fc.nat(12))), (steps) => {
      const unread = new UnreadBytes();
      const taken = steps.map(([piece, count]) => {
        unread.add(piece);
        return unread.take(Math.min(count, unread.bytes.length));
      });
      expect(Buffer.concat([...taken, unread.bytes])).toEqual(Buffer.concat(steps.map(([piece]) => piece)));
    }),
  );
});

it('does not copy the whole buffer for each piece', () => {
  const unread = new UnreadBytes();
  const places = new Set<ArrayBufferLike>();
  for (let count = 0; count < 10_000; count++) {
    unread.add(Uint8Array.of(1));
    places.add(unread.bytes.buffer);
  }
  expect(places.size).toBeLessThan(20);
});
