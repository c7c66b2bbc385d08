/** Builds and damages bbolt files in memory. */

import { BoltWriter } from '../../../src/etcd/bbolt/writer.ts';
import type { Choices } from '../differential/random.ts';

export type Entries = readonly (readonly [key: Uint8Array, value: Uint8Array])[];

export function boltFile(buckets: Readonly<Record<string, Entries>>): Buffer {
  const writer = new BoltWriter();
  for (const name of Object.keys(buckets).toSorted()) {
    for (const [key, value] of buckets[name]) writer.add(key, value);
    writer.endBucket(name);
  }
  return Buffer.concat([writer.finish().head, ...writer.take()]);
}

/** Returns a source that fails on a read outside the file, or once it has read the file `passesMax` times. */
export function sourceOf(file: Uint8Array, passesMax = 30) {
  let bytesLeft = passesMax * file.length;
  return {
    size: file.length,
    read(offset: number, length: number): Uint8Array {
      bytesLeft -= length;
      if (offset < 0 || offset + length > file.length) throw new Error('read outside the file');
      if (bytesLeft < 0) throw new Error('read too much');
      return file.subarray(offset, offset + length);
    },
  };
}

/** Returns a damaged copy. Most changes hit the start of a block, where its header and its elements are. */
export function damaged(file: Buffer, random: Choices, blockBytes: number): Buffer {
  const copy = Buffer.from(file);
  const block = () => random.below(Math.floor(file.length / blockBytes)) * blockBytes;
  const offset = () => block() + random.below(random.one([16, 64, blockBytes - 4]));
  if (random.chance(0.05)) return copy.subarray(0, random.below(file.length));
  for (let count = 1 + random.below(3); count > 0; count--) {
    const start = block();
    random.weighted<unknown>([
      [4, () => (copy[offset()] ^= 1 << random.below(8))],
      [
        3,
        () =>
          copy.writeUInt32LE(
            random.one([0, 1, random.below(64), 0xffff, 2 ** 31, 2 ** 32 - 1]),
            offset() & ~3,
          ),
      ],
      [1, () => copy.fill(0, start, start + blockBytes)],
      // The first eight bytes stay, so that a page keeps its ID.
      [1, () => file.copy(copy, block() + 8, start + 8, start + blockBytes)],
    ]);
  }
  return copy;
}
