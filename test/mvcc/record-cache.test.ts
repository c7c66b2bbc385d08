import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { concatBytes, emptyBytes } from '../../src/base/bytes.ts';
import { ProtoWriter } from '../../src/base/protobuf.ts';
import { type KeyHistory, KeyIndex } from '../../src/mvcc/key-index.ts';
import { unboundedEnd } from '../../src/mvcc/key-range.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { RecordCache } from '../../src/mvcc/record-cache.ts';
import { Store } from '../../src/mvcc/store.ts';
import { noLease, type RangeRuns } from '../../src/mvcc/types.ts';
import { propertyRuns } from '../thorough.ts';

const keyOf = (i: number): string => `k${String(i).padStart(4, '0')}`;
const everything = { key: '\0', rangeEnd: '\0' };

/** Counts the reads of single records. */
class CountingBackend extends MemoryBackend {
  gets = 0;

  override get(main: number, sub: number): Uint8Array | undefined {
    this.gets++;
    return super.get(main, sub);
  }
}

/** Compares bytes directly, because `toEqual` takes minutes on megabytes. */
function expectBytes(runs: readonly Uint8Array[], expected: Uint8Array): void {
  expect(Buffer.compare(concatBytes([emptyBytes, ...runs]), expected)).toBe(0);
}

function runsOf(store: Store, request: object): RangeRuns {
  const result = store.rangeRuns({ ...everything, ...request });
  if (!result.ok) throw new Error(result.error.code);
  return result.value;
}

/** Returns the expected encoding, built record by record with ProtoWriter. */
function expectedOf(store: Store, request: object): Uint8Array {
  const result = store.range({ ...everything, ...request });
  if (!result.ok) throw new Error(result.error.code);
  const writer = new ProtoWriter();
  for (const { key } of result.value.kvs) {
    const single = store.rangeRecords({ key });
    if (!single.ok) throw new Error(single.error.code);
    writer.elementBytes(2, must(single.value.records[0]));
  }
  return writer.finish();
}

function filled(count: number, backend = new CountingBackend(), cacheBytesMax?: number): Store {
  const store = new Store(backend, cacheBytesMax === undefined ? {} : { cacheBytesMax });
  for (let i = 0; i < count; i++) store.put({ key: keyOf(i), value: new Uint8Array(20).fill(i) });
  return store;
}

describe('runs of records', () => {
  it('match the individual records for any writes, reads and cache size', async () => {
    const key = fc.nat(299);
    const step = fc.oneof(
      fc.record({ type: fc.constant('put' as const), key, bytes: fc.constantFrom(0, 5, 130, 9_000) }),
      fc.record({ type: fc.constant('delete' as const), key, span: fc.constantFrom(1, 2, 40) }),
      fc.record({ type: fc.constant('get' as const), key }),
      fc.record({ type: fc.constant('list' as const), key, end: key, limit: fc.constantFrom(0, 1, 7, 100) }),
    );
    const caches = fc.constantFrom(0, 3_000, 40_000, 1 << 20);
    await fc.assert(
      fc.property(caches, fc.array(step, { maxLength: 60, size: 'max' }), (cacheBytesMax, steps) => {
        const store = filled(200, new CountingBackend(), cacheBytesMax);
        for (const [i, one] of steps.entries()) {
          if (one.type === 'put')
            store.put({ key: keyOf(one.key), value: new Uint8Array(one.bytes).fill(i) });
          else if (one.type === 'delete')
            store.deleteRange({ key: keyOf(one.key), rangeEnd: keyOf(one.key + one.span) });
          else if (one.type === 'get') store.rangeRecords({ key: keyOf(one.key) });
          else {
            const request = { key: keyOf(one.key), rangeEnd: keyOf(one.end), limit: one.limit };
            const { runs } = runsOf(store, request);
            expectBytes(runs, expectedOf(store, request));
          }
        }
        const { runs, kvCount, lastKey } = runsOf(store, {});
        expectBytes(runs, expectedOf(store, {}));
        expect(kvCount).toBe(store.keyCount);
        const last = store.range({ ...everything, sort: { target: 'key', order: 'descend' }, limit: 1 });
        expect(lastKey).toBe(last.ok ? (last.value.kvs[0]?.key ?? '') : undefined);
        store.checkInvariants();
      }),
      { numRuns: propertyRuns(200) },
    );
  });

  it('are reused while nothing is written, and all but one after a write', () => {
    const store = filled(1_000);
    const first = runsOf(store, {}).runs;
    expect(first.length).toBeLessThan(1_000 / 20);
    const again = (runs: readonly Uint8Array[]): number => runs.filter((run, i) => run === first[i]).length;
    expect(again(runsOf(store, {}).runs)).toBe(first.length);
    store.put({ key: keyOf(500), value: emptyBytes });
    expect(again(runsOf(store, {}).runs)).toBe(first.length - 1);
  });

  it('reread only the changed records, and copy the rest from the previous run', () => {
    const backend = new CountingBackend();
    const store = filled(1_000, backend);
    runsOf(store, {});
    const before = backend.gets;
    store.put({ key: keyOf(500), value: emptyBytes });
    store.put({ key: `${keyOf(700)}x`, value: emptyBytes });
    store.deleteRange({ key: keyOf(100) });
    runsOf(store, {});
    expect(backend.gets - before).toBe(2);
    store.rangeRecords({ key: keyOf(3) });
    expect(backend.gets - before).toBe(2);
  });

  it('are not built for a read of a few records', () => {
    const backend = new CountingBackend();
    const store = filled(1_000, backend);
    runsOf(store, { limit: 3 });
    expect(backend.gets).toBe(3);
  });

  it('are not built from large records', () => {
    const store = filled(100);
    for (let i = 0; i < 100; i++) store.put({ key: keyOf(i), value: new Uint8Array(100_000) });
    const { runs } = runsOf(store, {});
    expectBytes(runs, expectedOf(store, {}));
    expect(runsOf(store, {}).runs[0] === runs[0]).toBe(false);
  });
});

describe('RecordCache', () => {
  const recordBytes = 300;

  function fullOf(bytesMax: number, count: number) {
    const index = new KeyIndex();
    const cache = new RecordCache(bytesMax);
    for (let i = 0; i < count; i++) {
      index.put(index.open(keyOf(i)), { main: i + 2, sub: 0 }, i + 2, 1, noLease);
    }
    const read = ({ key }: KeyHistory): Uint8Array => new Uint8Array(recordBytes).fill(Number(key.slice(1)));
    const list = (): void => {
      const leaf = index.existingLeaves('', unboundedEnd);
      while (leaf.next()) cache.run(leaf, leaf.to, read);
    };
    return { index, cache, read, list };
  }

  it('stays within its size limit, with both records and runs', () => {
    const bytesMax = 100_000;
    const { index, cache, read, list } = fullOf(bytesMax, 2_000);
    for (let round = 0; round < 3; round++) {
      list();
      expect(cache.bytes).toBeLessThanOrEqual(bytesMax);
      for (let i = 0; i < 2_000; i++) {
        const history = must(index.get(keyOf(i)));
        if (cache.get(history) === undefined) cache.add(history, read(history));
        expect(cache.bytes).toBeLessThanOrEqual(bytesMax);
      }
    }
    expect(cache.bytes).toBeGreaterThan(bytesMax / 2);
  });

  it('counts no bytes for dropped records', () => {
    const { index, cache, list } = fullOf(1 << 20, 500);
    list();
    expect(cache.bytes).toBeGreaterThan(500 * recordBytes);
    for (let i = 0; i < 500; i++) {
      const history = must(index.get(keyOf(i)));
      index.delete(history, { main: 1000, sub: i });
      cache.dropSuperseded(history);
    }
    expect(cache.bytes).toBe(0);
  });

  it('holds each record once, because a run replaces individually cached records', () => {
    const { index, cache, read, list } = fullOf(1 << 20, 500);
    for (let i = 0; i < 500; i++) cache.add(must(index.get(keyOf(i))), read(must(index.get(keyOf(i)))));
    list();
    expect(cache.bytes).toBeLessThan(500 * (recordBytes + 40));
    for (let i = 0; i < 500; i++) {
      expectBytes([must(cache.get(must(index.get(keyOf(i)))))], read(must(index.get(keyOf(i)))));
    }
  });
});
