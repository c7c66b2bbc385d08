import { describe, expect, it } from 'vitest';

import { AssertionError } from '../../src/base/assert.ts';
import { emptyBytes, encodeUtf8 } from '../../src/base/bytes.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { Store } from '../../src/mvcc/store.ts';
import { type Event, noLease, prefixEnd } from '../../src/mvcc/types.ts';
import type { WatchSink } from '../../src/mvcc/watcher.ts';

const everything = { key: '\0', rangeEnd: '\0' };

/** Records its callbacks as text: `2 +a -b` is a delivery up to revision 2, and `compacted 5` is the end. */
class RecordingSink implements WatchSink {
  readonly lines: string[] = [];
  readonly all: Event[] = [];

  events(events: readonly Event[], revision: number): void {
    this.all.push(...events);
    this.lines.push(
      `${revision} ${events.map(({ type, kv }) => (type === 'put' ? '+' : '-') + kv.key).join(' ')}`,
    );
  }

  compacted(compactRevision: number): void {
    this.lines.push(`compacted ${compactRevision}`);
  }
}

function put(store: Store, ...keys: string[]): void {
  for (const key of keys) store.put({ key, value: encodeUtf8(`${key}${store.revision}`) });
}

describe('a synced watcher', () => {
  it('receives each new transaction whole and synchronously', () => {
    const store = new Store();
    put(store, 'a');
    const sink = new RecordingSink();
    const watcher = store.watch(everything, sink);
    expect(watcher.synced).toBe(true);
    put(store, 'b');
    store.txn({
      compare: [],
      success: [
        { type: 'put', request: { key: 'd', value: emptyBytes } },
        { type: 'delete-range', request: { key: 'a', rangeEnd: 'c' } },
      ],
      failure: [],
    });
    expect(sink.lines).toEqual(['3 +b', '4 +d -a -b']);
    store.checkInvariants();
  });

  it.each([
    ['one key', { key: 'b' }, ['+b']],
    ['an interval', { key: 'b', rangeEnd: 'd' }, ['+b', '+c']],
    ['an unbounded range', { key: 'c', rangeEnd: '\0' }, ['+c', '+d']],
    ['a prefix', { key: 'b', rangeEnd: prefixEnd('b') }, ['+b']],
    ['an empty key, which is the smallest key', { key: '', rangeEnd: '\0' }, ['+a', '+b', '+c', '+d']],
    ['an empty interval', { key: 'c', rangeEnd: 'b' }, []],
  ])('of %s sees only that', (_, range, changes) => {
    const store = new Store();
    const sink = new RecordingSink();
    store.watch(range, sink);
    put(store, 'a', 'b', 'c', 'd');
    expect(sink.lines.map((line) => line.split(' ')[1])).toEqual(changes);
  });

  it('with a future start revision receives nothing until then', () => {
    const store = new Store();
    const sink = new RecordingSink();
    expect(store.watch({ ...everything, startRevision: 4 }, sink).synced).toBe(true);
    put(store, 'a', 'b', 'c', 'd');
    expect(sink.lines).toEqual(['4 +c', '5 +d']);
  });

  it('receives nothing after it is cancelled, even by another sink in the same delivery', () => {
    const store = new Store();
    const second = new RecordingSink();
    const first = new RecordingSink();
    const later = store.watch(everything, {
      events: () => victim.cancel(),
      compacted: () => {},
    });
    const victim = store.watch(everything, second);
    const bystander = store.watch(everything, first);
    put(store, 'a');
    expect(second.lines).toEqual([]);
    expect(first.lines).toEqual(['2 +a']);
    for (const watcher of [later, victim, bystander, bystander]) watcher.cancel();
    expect(victim.synced).toBe(false);
    put(store, 'b');
    expect(first.lines).toEqual(['2 +a']);
    expect(store.watcherCount).toBe(0);
  });

  it('may start a watch from its sink, but not write', () => {
    const store = new Store();
    const sink = new RecordingSink();
    const watcher = store.watch(
      { key: 'a' },
      {
        events: () => {
          watcher.cancel();
          store.watch(everything, sink);
        },
        compacted: () => {},
      },
    );
    put(store, 'a', 'b');
    expect(sink.lines).toEqual(['3 +b']);
    store.watch({ key: 'c' }, { events: () => put(store, 'd'), compacted: () => {} });
    expect(() => put(store, 'c')).toThrow(AssertionError);
  });

  it('omits filtered events', () => {
    const store = new Store();
    const puts = new RecordingSink();
    const deletes = new RecordingSink();
    store.watch({ ...everything, filters: ['no-delete'] }, puts);
    store.watch({ ...everything, filters: ['no-put'] }, deletes);
    put(store, 'a');
    store.deleteRange({ key: 'a' });
    expect(puts.lines).toEqual(['2 +a']);
    expect(deletes.lines).toEqual(['3 -a']);
  });

  it('gets the previous kv of updates and deletes, not of creates', () => {
    const store = new Store();
    const sink = new RecordingSink();
    store.watch({ ...everything, prevKv: true }, sink);
    put(store, 'a', 'a');
    store.deleteRange({ key: 'a' });
    put(store, 'a');
    expect(sink.all.map(({ prevKv }) => prevKv?.modRevision)).toEqual([undefined, 2, 3, undefined]);
    expect(sink.all[2]?.kv).toEqual({
      key: 'a',
      value: emptyBytes,
      createRevision: 0,
      modRevision: 4,
      version: 0,
      lease: noLease,
    });
  });
});

describe('a watcher that starts in the past', () => {
  it('catches up in windows, and then receives new events', () => {
    const store = new Store();
    put(store, 'a', 'b', 'c', 'd', 'e'); // Revisions 2 to 6.
    const sink = new RecordingSink();
    const watcher = store.watch({ ...everything, startRevision: 2 }, sink);
    expect(watcher.synced).toBe(false);
    expect(store.syncWatchers(2)).toBe(true);
    put(store, 'f');
    expect(sink.lines).toEqual(['3 +a +b']);
    expect(store.syncWatchers(2)).toBe(true);
    expect(store.syncWatchers(2)).toBe(false);
    expect(watcher.synced).toBe(true);
    put(store, 'g');
    expect(sink.lines).toEqual(['3 +a +b', '5 +c +d', '7 +e +f', '8 +g']);
    expect(store.syncWatchers()).toBe(false);
  });

  it('advances over what it filters out or does not watch', () => {
    const store = new Store();
    put(store, 'a', 'b', 'c');
    const filtered = new RecordingSink();
    const elsewhere = new RecordingSink();
    const first = store.watch({ ...everything, startRevision: 1, filters: ['no-put'] }, filtered);
    const second = store.watch({ key: 'x', startRevision: 1 }, elsewhere);
    expect(store.syncWatchers()).toBe(false);
    expect([first.synced, second.synced]).toEqual([true, true]);
    expect([filtered.lines, elsewhere.lines]).toEqual([[], []]);
  });

  it('is served round-robin, so that one far behind does not delay one that is close', () => {
    const store = new Store();
    for (let i = 0; i < 100; i++) put(store, 'a');
    const far = store.watch({ key: 'a', startRevision: 2 }, new RecordingSink());
    const near = store.watch({ key: 'a', startRevision: 100 }, new RecordingSink());
    store.syncWatchers(10);
    store.syncWatchers(10);
    expect([far.synced, near.synced]).toEqual([false, true]);
  });

  it('sees a delete at the compacted revision itself', () => {
    const store = new Store();
    put(store, 'a', 'b');
    store.deleteRange({ key: 'a' }); // Revision 4.
    store.compact(4);
    const sink = new RecordingSink();
    store.watch({ ...everything, startRevision: 4, prevKv: true }, sink);
    store.syncWatchers();
    expect(sink.lines).toEqual(['4 -a']);
    // Revision 3, which had the previous value, is compacted.
    expect(sink.all[0]?.prevKv).toBeUndefined();
  });

  it('is notified once, by syncWatchers, when its next revision is compacted', () => {
    const store = new Store();
    put(store, 'a', 'b', 'c');
    const sink = new RecordingSink();
    const watcher = store.watch({ ...everything, startRevision: 2 }, sink);
    store.compact(3);
    expect(sink.lines).toEqual([]);
    expect(store.syncWatchers()).toBe(false);
    expect(watcher.synced).toBe(false);
    store.syncWatchers();
    put(store, 'd');
    watcher.cancel();
    expect(sink.lines).toEqual(['compacted 3']);
    expect(store.watcherCount).toBe(0);
  });

  it('is unaffected by a compaction behind its position', () => {
    const store = new Store();
    put(store, 'a', 'b', 'c', 'd');
    const sink = new RecordingSink();
    store.watch({ ...everything, startRevision: 2 }, sink);
    store.syncWatchers(2);
    store.compact(4);
    store.syncWatchers();
    expect(sink.lines).toEqual(['3 +a +b', '5 +c +d']);
  });
});

describe('watchers of a store that is replaced by a snapshot', () => {
  it('resume without gaps or duplicates', () => {
    const backend = new MemoryBackend();
    put(new Store(backend), 'a', 'b', 'c', 'd');
    const lagging = new Store();
    put(lagging, 'a', 'b');
    const sink = new RecordingSink();
    lagging.watch(everything, sink);
    const restored = new Store(backend);
    restored.adoptWatchers(lagging);
    expect(restored.syncWatchers()).toBe(false);
    put(restored, 'e');
    put(lagging, 'x');
    expect(sink.lines).toEqual(['5 +c +d', '6 +e']);
  });

  it('that were ahead receive nothing until the store reaches them', () => {
    const ahead = new Store();
    put(ahead, 'a', 'b', 'c');
    const sink = new RecordingSink();
    const watcher = ahead.watch(everything, sink);
    const restored = new Store();
    restored.adoptWatchers(ahead);
    expect(watcher.synced).toBe(true);
    put(restored, 'a', 'b', 'c', 'd');
    expect(sink.lines).toEqual(['5 +d']);
    watcher.cancel();
    expect(restored.watcherCount).toBe(0);
  });
});
