import { isDeepStrictEqual } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { bytesOfByteString } from '../../src/base/protobuf.ts';
import { LeaseKeyTree } from '../../src/mvcc/index/lease-key-tree.ts';
import { type KeyCursor, type KeyHistory, KeyIndex } from '../../src/mvcc/key-index.ts';
import { unboundedEnd } from '../../src/mvcc/key-range.ts';
import { type LeaseId, noLease } from '../../src/mvcc/types.ts';
import { propertyRuns } from '../thorough.ts';

interface ModelKey {
  key: string;
  changes: { main: number; sub: number; tombstone: boolean }[];
  createRevision: number;
  version: number;
  lease: LeaseId;
  digest: number;
}

/** Includes IDs whose bits are NaNs, because leases share a buffer with floating-point cells. */
const leases = [noLease, noLease, 1n, -1n, 0x7ff0_0000_0000_0001n, -(2n ** 63n)] as LeaseId[];

/** Families of keys: ascending, scattered, prefixes of each other, extreme bytes, and very long. */
const families: readonly ((i: number) => string)[] = [
  (i) => `/registry/pods/${String(i).padStart(5, '0')}`,
  (i) => `/r${(Math.imul(i, 0x9e3779b1) >>> 0).toString(36)}`,
  (i) => (i + 2).toString(2).slice(1).replaceAll('0', '\0').replaceAll('1', '\xff'),
  (i) => `/registry/${i % 40}`.padEnd(i % 3 === 0 ? 30_000 : 20, 'x'),
];

/** Applies the same operations to an index and to a map of plain objects. */
class Pair {
  readonly index = new KeyIndex();
  readonly model = new Map<string, ModelKey>();
  main: number;
  sub = 0;

  constructor(main = 2) {
    this.main = main;
  }

  nextRevision(): void {
    this.main++;
    this.sub = 0;
  }

  put(key: string, lease = noLease, digest = 0): void {
    const own = this.model.get(key) ?? { key, changes: [], createRevision: 0, version: 0, lease, digest: 0 };
    this.model.set(key, own);
    const change = { main: this.main, sub: this.sub++ };
    own.changes.push({ ...change, tombstone: false });
    if (own.version++ === 0) own.createRevision = this.main;
    own.lease = lease;
    const { createRevision, version } = own;
    if (key.length % 2 === 0) this.index.put(this.index.open(key), change, createRevision, version, lease);
    else
      this.index.load(bytesOfByteString(`<${key}>`), 1, key.length + 1, {
        ...change,
        createRevision,
        version,
        lease,
      });
    if (digest > 0) must(this.index.get(key)).digest = own.digest = digest;
  }

  delete(key: string): void {
    const own = this.model.get(key);
    if (own === undefined || own.version === 0) return;
    const change = { main: this.main, sub: this.sub++ };
    own.changes.push({ ...change, tombstone: true });
    Object.assign(own, { createRevision: 0, version: 0, lease: noLease });
    this.index.delete(must(this.index.get(key)), change);
  }

  compact(main: number, compactRevision: number): void {
    for (const [key, { changes }] of this.model) {
      const last = changes.findLastIndex((change) => change.main <= main);
      const isGone = last >= 0 && changes[last]!.tombstone && changes[last]!.main < compactRevision;
      const gone = changes.splice(0, isGone ? last + 1 : last).map(({ main, sub }) => ({ main, sub }));
      same(this.index.compactBefore(key, main, compactRevision), gone);
      if (changes.length > 0) continue;
      this.model.delete(key);
      same(this.index.get(key), undefined);
    }
  }

  check(from: string, end: string, main: number): void {
    const { index } = this;
    const keys = [...this.model.keys()].filter((key) => from <= key && key < end).toSorted();
    const all = keys.map((key) => this.model.get(key)!);
    const existing = keys.filter((_, i) => all[i]!.version > 0);
    same(historiesOf(index.all(from, end)).map(describeHistory), all);
    same(
      historiesOf(index.existing(from, end)).map(({ key }) => key),
      existing,
    );
    same(index.existingCount(from, end), existing.length);
    const byLeaf: string[] = [];
    for (const leaf = index.existingLeaves(from, end); leaf.next();) {
      for (let i = leaf.from; i < leaf.to; i++) byLeaf.push(leaf.history(i).key);
    }
    same(byLeaf, existing);
    for (const { key, changes } of all) {
      const at = changes.findLastIndex((change) => change.main <= main);
      same(index.get(key)?.at(main), changes[at]?.tombstone === true ? -1 : at);
    }
  }
}

/** Like `toEqual`, which is too slow for so many comparisons. */
function same(actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected)) expect(actual).toStrictEqual(expected);
}

function historiesOf(cursor: KeyCursor): KeyHistory[] {
  const found: KeyHistory[] = [];
  while (cursor.next()) found.push(cursor.value);
  return found;
}

function describeHistory(history: KeyHistory): ModelKey {
  const { key, length, createRevision, version, lease, digest } = history;
  const changes = Array.from({ length }, (_, i) => ({
    ...history.change(i),
    tombstone: history.isTombstone(i),
  }));
  return { key, changes, createRevision, version, lease, digest };
}

describe('KeyIndex', () => {
  it('matches a map of plain histories under any puts, deletes and compactions', async () => {
    const family = fc.nat(families.length - 1);
    const keys = {
      family,
      first: fc.nat(300),
      count: fc.constantFrom(1, 5, 70, 200),
      // A stride of 0 changes one key repeatedly, and a negative one descends.
      stride: fc.constantFrom(1, 1, -1, 0, 3),
      inOneRevision: fc.boolean(),
    };
    const bound = fc.oneof(
      fc.constantFrom('', '/r', '/registry/pods/001', '\xff', unboundedEnd),
      fc.tuple(family, fc.nat(500)).map(([f, i]) => families[f]!(i)),
    );
    const step = fc.oneof(
      fc.record({ do: fc.constant('put'), ...keys, lease: fc.constantFrom(...leases), digest: fc.nat(1) }),
      fc.record({ do: fc.constant('put'), ...keys, lease: fc.constant(noLease), digest: fc.constant(0) }),
      fc.record({ do: fc.constant('delete'), ...keys }),
      fc.record({ do: fc.constant('compact'), back: fc.constantFrom(0, 1, 30), ahead: fc.nat(1) }),
      fc.record({ do: fc.constant('check'), from: bound, end: bound, back: fc.nat(300) }),
    );
    const start = fc.constantFrom(2, 2 ** 31 - 100, 2 ** 51);
    await fc.assert(
      fc.property(start, fc.array(step, { minLength: 10, maxLength: 40, size: 'max' }), (main, steps) => {
        const pair = new Pair(main);
        for (const one of steps) {
          if (one.do === 'compact') pair.compact(pair.main - one.back, pair.main - one.back + one.ahead);
          else if (one.do === 'check') pair.check(one.from, one.end, pair.main - one.back);
          else {
            pair.nextRevision();
            for (let i = 0; i < one.count; i++) {
              const key = families[one.family]!(Math.abs(one.first + i * one.stride));
              if (one.do === 'put') pair.put(key, one.lease, one.digest * (2 ** 47 + i));
              else pair.delete(key);
              if (!one.inOneRevision) pair.nextRevision();
            }
          }
        }
        pair.check('', unboundedEnd, pair.main);
        pair.index.checkInvariants();
      }),
      { numRuns: propertyRuns(25) },
    );
  });

  it.each([0, 1])('grows to three levels and shrinks to nothing, with keys of family %i', (family) => {
    const pair = new Pair();
    const keys = Array.from({ length: 9000 }, (_, i) => families[family]!(i));
    for (const [i, key] of keys.entries()) pair.put(key, leases[i % leases.length]);
    for (const kept of [3, 2000, Infinity]) {
      pair.nextRevision();
      for (const [i, key] of keys.entries()) if ((i + 1) % kept !== 0) pair.delete(key);
      pair.check('', unboundedEnd, pair.main - 1);
      pair.compact(pair.main, pair.main + 1);
      pair.check('', unboundedEnd, pair.main);
      pair.index.checkInvariants();
    }
    expect(pair.index.memoryBytes).toBe(0);
  });

  it('rejects a handle whose key may have moved', () => {
    const pair = new Pair();
    pair.put('b');
    const history = must(pair.index.get('b'));
    pair.delete('b');
    expect(history.exists).toBe(false);
    pair.put('a');
    expect(() => history.exists).toThrow('history must not be used after keys were added or removed');
  });

  it.each([0, 1])(
    'takes about the memory that it estimates, mostly off the heap, for family %i',
    (family) => {
      const count = 50_000;
      const before = settledMemory();
      const index = new KeyIndex();
      for (let i = 0; i < count; i++)
        index.put(index.open(families[family]!(i)), { main: i + 2, sub: 0 }, i + 2, 1, noLease);
      const after = settledMemory();
      const heapBytes = after.heapUsed - before.heapUsed;
      expect(heapBytes / count).toBeLessThan(40);
      expect(heapBytes + after.arrayBuffers - before.arrayBuffers).toBeLessThan(1.5 * index.memoryBytes);
    },
  );
});

function settledMemory(): NodeJS.MemoryUsage {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // The second collection waits until the buffers that the first one found are freed.
  collect();
  collect();
  return process.memoryUsage();
}

describe('LeaseKeyTree', () => {
  it('matches a set per lease', async () => {
    const serial = fc.constantFrom(0, 1, 255, 256, 2 ** 40);
    const step = fc.record({
      adds: fc.boolean(),
      serial,
      family: fc.nat(2),
      first: fc.nat(100),
      count: fc.constantFrom(1, 30, 150),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
        const keys = new LeaseKeyTree();
        const model = new Map<number, Set<string>>();
        for (const { adds, serial, family, first, count } of steps) {
          const own = model.get(serial) ?? new Set();
          model.set(serial, own);
          for (let i = first; i < first + count; i++) {
            const key = families[family]!(i);
            same(keys.has(serial, key), own.has(key));
            if (adds) same(keys.add(serial, key), own.size < own.add(key).size);
            else same(keys.delete(serial, key), own.delete(key));
          }
          const from = families[family]!(first + 1);
          const following = [...own].filter((key) => key >= from).toSorted();
          same(keys.list(serial, from, 70), following.slice(0, 70));
        }
        for (const [serial, own] of model) same(keys.list(serial, '', Infinity), [...own].toSorted());
      }),
      { numRuns: propertyRuns(30) },
    );
  });
});
