import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';

import { emptyBytes } from '../../src/base/bytes.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { RangeIndex } from '../../src/mvcc/range-index.ts';
import type { StoreEvent } from '../../src/mvcc/store-event.ts';
import { Store } from '../../src/mvcc/store.ts';
import { WatchGroup } from '../../src/mvcc/watch-group.ts';
import type { WatchSink } from '../../src/mvcc/watcher.ts';

const everything = { key: '\0', rangeEnd: '\0' };
const keyOf = (i: number): string => `k${String(i).padStart(6, '0')}`;

/** A store that counts the records that it scans. */
class Counted {
  scanned = 0;
  readonly store: Store;

  constructor() {
    const backend = new MemoryBackend();
    const scan = backend.scan.bind(backend);
    backend.scan = (from, end, visit, fromSub) =>
      scan(from, end, (main, sub, record) => (this.scanned++, visit(main, sub, record)), fromSub);
    this.store = new Store(backend);
  }

  /** Puts the keys 0 to `count` - 1, `perRevision` at a time. */
  fill(count: number, perRevision: number, value = emptyBytes): void {
    for (let from = 0; from < count; from += perRevision) {
      const success = Array.from({ length: perRevision }, (_, i) => ({
        type: 'put' as const,
        request: { key: keyOf(from + i), value },
      }));
      this.store.txn({ compare: [], success, failure: [] });
    }
  }

  /** Syncs all watchers, and returns the most that `measure` grew in one step. */
  syncAll(measure = (): number => this.scanned): number {
    let most = 0;
    for (let more = true; more;) {
      const before = measure();
      more = this.store.syncWatchers();
      most = Math.max(most, measure() - before);
    }
    return most;
  }
}

/** Records whole deliveries, and the size of the largest call. */
class Sink implements WatchSink {
  readonly deliveries: StoreEvent[][] = [];
  compactedAt = 0;
  largestCall = 0;
  #open: StoreEvent[] = [];
  readonly parts: WatchSink['parts'];

  constructor(acceptsParts = true) {
    if (acceptsParts) this.parts = { add: (events) => this.#add(events), discard: () => (this.#open = []) };
  }

  events(events: readonly StoreEvent[]): void {
    this.#add(events);
    this.deliveries.push(this.#open);
    this.#open = [];
  }

  compacted(revision: number): void {
    this.compactedAt = revision;
  }

  #add(events: readonly StoreEvent[]): void {
    this.largestCall = Math.max(this.largestCall, events.length);
    for (const event of events) this.#open.push(event);
  }
}

it('adding, finding and deleting a range compares a logarithmic number of keys', () => {
  let comparisons = 0;
  // An object is converted for each `<` or `>`, which a string does not reveal.
  const counted = (i: number): string => ({ valueOf: () => (comparisons++, i) }) as unknown as string;
  const index = new RangeIndex<number>();
  for (let i = 0; i < 10_000; i++) index.add(counted(2 * i), counted(2 * i + 1), i);
  comparisons = 0;
  const [from, end] = [counted(20_000), counted(20_001)];
  const found: number[] = [];
  index.add(from, end, -1);
  index.visit(counted(5000), (item) => void found.push(item));
  index.delete(from, end, -1);
  expect(found).toEqual([2500]);
  expect(comparisons).toBeLessThan(400);
});

describe('a revision with 20,000 deletes', () => {
  const count = 20_000;

  it('reaches synced watchers whole and in bounded steps, although it is compacted meanwhile', () => {
    const counted = new Counted();
    const { store } = counted;
    counted.fill(count, 1000);
    const [inParts, whole, unrelated] = [new Sink(), new Sink(false), new Sink()];
    store.watch({ ...everything, prevKv: true }, inParts);
    store.watch(everything, whole);
    const bystander = store.watch({ key: 'z' }, unrelated);
    store.deleteRange(everything);
    store.put({ key: 'z', value: emptyBytes });
    store.compact(store.revision);
    expect([inParts.largestCall, bystander.synced]).toEqual([0, false]);
    for (let i = 0; i < 100; i++) expect(store.scrub(2000)).toBe(true);
    expect(counted.syncAll()).toBeLessThanOrEqual(2100);
    expect(inParts.largestCall).toBeLessThanOrEqual(2100);
    for (const sink of [inParts, whole])
      expect(sink.deliveries.map(({ length }) => length)).toEqual([count, 1]);
    expect(inParts.deliveries[0]!.every(({ prevKv }, i) => prevKv?.key === keyOf(i))).toBe(true);
    expect([unrelated.deliveries.length, unrelated.compactedAt, bystander.synced]).toEqual([1, 0, true]);
    while (store.scrub(100_000));
    store.checkInvariants();
  });

  it('is delivered again from its start to a watcher that pauses inside it', () => {
    const counted = new Counted();
    const { store } = counted;
    counted.fill(count, 1000);
    const sink = new Sink();
    const watcher = store.watch(everything, sink);
    store.deleteRange(everything);
    store.syncWatchers();
    expect(sink.largestCall).toBeGreaterThan(0);
    watcher.pause();
    expect(store.hasUnsyncedWatchers).toBe(false);
    watcher.resume();
    counted.syncAll();
    expect(sink.deliveries.map(({ length }) => length)).toEqual([count]);
  });
});

describe('catching up', () => {
  it('reads about 1 MiB of large values in a step', () => {
    const counted = new Counted();
    counted.fill(100, 1, new Uint8Array(100_000));
    const sink = new Sink();
    counted.store.watch({ ...everything, startRevision: 1 }, sink);
    expect(counted.syncAll()).toBeLessThanOrEqual(12);
    expect(sink.deliveries.flat().length).toBe(100);
  });

  it('reads the history a few times for 2,000 watchers at different revisions', () => {
    const counted = new Counted();
    counted.fill(20_000, 10);
    const sinks = Array.from({ length: 2000 }, () => new Sink());
    for (const [i, sink] of sinks.entries())
      counted.store.watch({ key: keyOf(10 * i), startRevision: i + 2 }, sink);
    expect(counted.syncAll()).toBeLessThanOrEqual(1100);
    expect(counted.scanned).toBeLessThan(3 * 20_000);
    expect(sinks.every(({ deliveries }) => deliveries.length === 1)).toBe(true);
  });

  it.each([
    ['synced', 0],
    ['unsynced', 2],
  ])('delivers to at most 2,500 of 12,000 %s watchers in a step', (_, startRevision) => {
    const counted = new Counted();
    const { store } = counted;
    store.put({ key: 'a', value: emptyBytes });
    let calls = 0;
    const newest = Array.from({ length: 12_000 }, () => (startRevision === 0 ? 2 : 1));
    const watchers = newest.map((_, i) =>
      store.watch(
        { key: 'a', startRevision },
        {
          events: (events) => {
            calls++;
            for (const { modRevision } of events) if (modRevision !== ++newest[i]!) throw new Error('gap');
          },
          compacted: () => {},
        },
      ),
    );
    for (let i = 0; i < 3; i++) store.put({ key: 'a', value: emptyBytes });
    expect(calls).toBeLessThanOrEqual(2500);
    expect(counted.syncAll(() => calls)).toBe(2500);
    expect(new Set(newest)).toEqual(new Set([5]));
    expect(watchers.every(({ synced }) => synced)).toBe(true);
    store.checkInvariants();
  });

  it('limits the matches of a step while many watchers catch up with continuing writes', () => {
    const counted = new Counted();
    let events = 0;
    const sink = { events: (batch: readonly StoreEvent[]) => void (events += batch.length), compacted() {} };
    for (let i = 0; i < 2501; i++) counted.store.watch(everything, sink);
    counted.fill(400, 1);
    // The first step completes the delivery of the first revision.
    for (let i = 0; i < 2; i++) counted.store.syncWatchers(10_000);
    expect(events).toBeGreaterThan(10 * 2500);
    expect(events).toBeLessThan(260_000);
  });

  it('moves its watchers to the store of a snapshot without work per watcher', () => {
    const [lagging, restored] = [new Counted(), new Counted()];
    lagging.fill(2, 1);
    restored.fill(4, 1);
    const sinks = Array.from({ length: 100 }, () => new Sink());
    for (const [i, sink] of sinks.entries())
      lagging.store.watch({ ...everything, startRevision: i % 2 === 0 ? 0 : 3 }, sink);
    const add = vi.spyOn(WatchGroup.prototype, 'add');
    restored.store.adoptWatchers(lagging.store);
    expect(add).not.toHaveBeenCalled();
    add.mockRestore();
    restored.syncAll();
    expect(sinks.map(({ deliveries }) => deliveries.flat().map(({ modRevision }) => modRevision))).toEqual(
      sinks.map((_, i) => (i % 2 === 0 ? [4, 5] : [3, 4, 5])),
    );
  });
});

it('delivers every change once and in whole revisions, whatever the size of the steps', async () => {
  const step = fc.tuple(fc.constantFrom('write', 'watch', 'sync', 'sync', 'pause', 'resume'), fc.nat(1000));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const counted = new Counted();
      const { store } = counted;
      const sizes = new Map<number, number>();
      const watches = [];
      for (const [action, n] of steps) {
        const chosen = watches[n % watches.length];
        if (action === 'write') {
          counted.fill(1 + (n % 9), 1 + (n % 9));
          sizes.set(store.revision, 1 + (n % 9));
        } else if (action === 'watch') {
          const [sink, startRevision] = [new Sink(n % 2 === 0), 1 + (n % (store.revision + 2))];
          watches.push({ sink, startRevision, watcher: store.watch({ ...everything, startRevision }, sink) });
        } else if (action === 'sync') store.syncWatchers(1 + (n % 3));
        else chosen?.watcher[action]();
        store.checkInvariants();
      }
      for (const { watcher } of watches) watcher.resume();
      while (store.syncWatchers(2));
      for (const { sink, startRevision } of watches) {
        const expected = [...sizes]
          .filter(([main]) => main >= startRevision)
          .flatMap(([main, size]) => Array.from({ length: size }, (_, i) => `${main} ${keyOf(i)}`));
        expect(sink.deliveries.flat().map(({ kv }) => `${kv.modRevision} ${kv.key}`)).toEqual(expected);
        for (const last of sink.deliveries.map((events) => events.at(-1)!))
          expect(last.kv.key).toBe(keyOf(sizes.get(last.modRevision)! - 1));
      }
    }),
  );
});
