import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import type { VisitRecord } from '../../src/mvcc/backend.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { Store } from '../../src/mvcc/store.ts';

/** Counts the records that are visited or deleted. */
class CountingBackend extends MemoryBackend {
  work = 0;

  override scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub?: number): void {
    const counted: VisitRecord = (...record) => {
      this.work++;
      return visit(...record);
    };
    super.scan(fromMain, endMain, counted, fromSub);
  }

  override delete(main: number, sub: number): void {
    this.work++;
    super.delete(main, sub);
  }
}

const keys = 5000;
const slice = 100;
const value = encodeUtf8('v');

function afterPrefixDelete() {
  const backend = new CountingBackend();
  const store = new Store(backend);
  for (let i = 0; i < keys; i++) store.put({ key: `/k/${i}`, value });
  store.deleteRange({ key: '/k/', rangeEnd: '/k0' });
  store.put({ key: 'x', value });
  return { backend, store };
}

/** Calls `step` until it returns false, and returns the work of each call. */
function workOf(backend: CountingBackend, step: () => boolean): number[] {
  const work: number[] = [];
  for (let more = true; more;) {
    backend.work = 0;
    more = step();
    work.push(backend.work);
  }
  return work;
}

describe('a compaction after one revision has deleted many keys', () => {
  it('does linear work, in slices that end inside that revision', () => {
    const { backend, store } = afterPrefixDelete();
    store.compact(store.revision);
    const work = workOf(backend, () => store.scrub(slice));
    // A tombstone is visited, and deleted together with the put before it.
    expect(Math.max(...work)).toBeLessThanOrEqual(3 * slice + 1);
    expect(work.reduce((a, b) => a + b)).toBeLessThan(4.1 * keys);
    expect(backend.recordCount).toBe(1);
    store.checkInvariants();
  });

  it('is completed after a restart inside that revision', () => {
    const { backend, store } = afterPrefixDelete();
    store.compact(store.revision);
    while (backend.recordCount > keys) store.scrub(slice);
    expect(backend.recordCount).toBeGreaterThan(keys / 2);
    const restarted = new Store(backend);
    while (restarted.scrub(slice));
    expect(backend.recordCount).toBe(1);
    restarted.checkInvariants();
  });

  it('has the same hash for every slice size, when a revision changes a key twice', () => {
    const hashes = [1, 2, 3, 1000].map((size) => {
      const store = new Store();
      const put = (key: string) => ({ type: 'put', request: { key, value } }) as const;
      const remove = { type: 'delete-range', request: { key: 'a', rangeEnd: '\0' } } as const;
      store.put({ key: 'a', value });
      expect(
        store.txn({ compare: [], success: [put('b'), put('c'), remove, put('a')], failure: [] }).ok,
      ).toBe(true);
      store.put({ key: 'x', value });
      store.put({ key: 'x', value });
      store.compact(4);
      while (store.scrub(size));
      store.checkInvariants();
      return store.compactionHash(4).hash;
    });
    expect(new Set(hashes).size).toBe(1);
  });

  it.each([1, 1000])('has the hash of a member that has not compacted, if no key exists (%i)', (size) => {
    const store = new Store();
    store.put({ key: 'a', value });
    store.put({ key: 'a', value });
    store.compact(3);
    store.deleteRange({ key: 'a' });
    store.put({ key: 'b', value });
    const run = store.hashKv(4).value;
    while (run.step(size));
    run.close();
    store.compact(4);
    while (store.scrub(size));
    expect(store.compactionHash(4)).toEqual({ hash: run.hash, revision: 4, compactRevision: 3 });
  });
});

it('deletes the records of a deleted prefix in revision order, whatever the order of their keys', () => {
  const deleted: number[] = [];
  const store = new Store(
    new (class extends MemoryBackend {
      override delete(main: number, sub: number): void {
        deleted.push(main);
        super.delete(main, sub);
      }
    })(),
  );
  for (let i = 0; i < 500; i++) store.put({ key: `k${(i * 37) % 500}`, value: new Uint8Array(1) });
  store.deleteRange({ key: 'k', rangeEnd: 'l' });
  store.compact(store.revision);
  while (store.scrub(20));
  expect(deleted).toEqual(Array.from({ length: 500 }, (_, i) => i + 2));
  store.checkInvariants();
});
