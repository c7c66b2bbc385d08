import { describe, expect, it } from 'vitest';

import { BoltError, BoltReader } from '../../../src/etcd/bbolt/reader.ts';
import { Choices } from '../differential/random.ts';
import { boltFile, sourceOf, type Entries } from './files.ts';

const pageBytes = 4096;

function entries(count: number, keyBytes: number, valueBytes: () => number): Entries {
  return Array.from({ length: count }, (_, i) => [
    Buffer.from(String(i).padStart(keyBytes, '0')),
    Buffer.alloc(valueBytes(), i),
  ]);
}

function readAll(file: Buffer): Record<string, string[]> {
  return Object.fromEntries(
    new BoltReader(sourceOf(file)).buckets.map((bucket) => [
      Buffer.from(bucket.name).toString(),
      Array.from(bucket.entries(), ({ key, value }) => textOf([key, value])),
    ]),
  );
}

const textOf = (entry: Entries[number]) =>
  entry.map((bytes) => Buffer.from(bytes).toString('latin1')).join('=');

function branchOffsets(file: Buffer): number[] {
  const offsets = [];
  for (let at = 0; at < file.length; at += (file.readUInt32LE(at + 12) + 1) * pageBytes)
    if (file.readUInt16LE(at + 8) === 1) offsets.push(at);
  return offsets;
}

describe('a bbolt file', () => {
  it('has the entries that were written, in branches of at least two children', () => {
    const random = new Choices(1);
    // Long keys give deep trees, and every count ends the levels at another fill.
    for (let count = 0; count < 70; count++) {
      const buckets = {
        deep: entries(count, random.one([900, 1800, 5000]), () => 2000),
        mixed: entries(count, 4, () => random.one([0, 10, 300, 4040, 9000])),
      };
      const file = boltFile(buckets);
      expect(readAll(file)).toEqual({ deep: buckets.deep.map(textOf), mixed: buckets.mixed.map(textOf) });
      for (const at of branchOffsets(file)) expect(file.readUInt16LE(at + 10)).toBeGreaterThan(1);
    }
  });

  it.each([100, 1400, 2100, 4100])(
    'is dense with values of %i bytes, because the quota of etcd counts pages',
    (bytes) => {
      const file = boltFile({ key: entries(1000, 17, () => bytes) });
      expect(file.length).toBeLessThan(1.25 * 1000 * (16 + 17 + bytes));
    },
  );

  const sound = boltFile({ key: entries(200, 8, () => 100) });
  const [branch] = branchOffsets(sound);
  const leaf = 3 * pageBytes;
  it.each<[string, (file: Buffer) => unknown, string]>([
    ['a changed meta page', (file) => file[pageBytes + 64]++, 'meta page at byte 4096 is invalid'],
    ['the other byte order', (file) => file.subarray(16, 20).swap32(), 'big-endian'],
    ['a cycle', (file) => file.writeUInt32LE(branch / pageBytes, branch + 24), 'more than once'],
    ['a child beyond the end', (file) => file.writeUInt32LE(1e6, branch + 24), 'refers to page 1000000'],
    ['a repeated child', (file) => file.copy(file, branch + 40, branch + 24, branch + 32), 'out of order'],
    ['a lower count in a branch', (file) => file[branch + 10]--, 'invalid element'],
    ['a lower count in a leaf', (file) => file[leaf + 10]--, 'invalid element'],
    ['an emptied leaf', (file) => file.writeUInt16LE(0, leaf + 10), 'page 3 is empty'],
    ['a zeroed page', (file) => file.fill(0, leaf, leaf + pageBytes), 'header of another page'],
    ['a huge node', (file) => file.writeUInt32LE(2 ** 32 - 1, leaf + 12), 'invalid length'],
    ['a huge value', (file) => file.writeUInt32LE(2 ** 32 - 1, leaf + 28), 'invalid element'],
  ])('is rejected with %s', (_, damage, message) => {
    const file = Buffer.from(sound);
    damage(file);
    expect(() => readAll(file)).toThrow(BoltError);
    expect(() => readAll(file)).toThrow(message);
  });

  it('is rejected if it is truncated at any page', () => {
    for (let length = 0; length < sound.length; length += pageBytes)
      expect(() => readAll(sound.subarray(0, length))).toThrow(BoltError);
  });
});
