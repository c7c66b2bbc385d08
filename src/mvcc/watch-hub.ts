import { assert, must } from '../base/assert.ts';
import { SharedList } from '../base/shared-list.ts';
import { endOf, isSingleKey } from './key-range.ts';
import type { VisitRecord } from './backend.ts';
import { decodeHead } from './key-value-codec.ts';
import { RangeIndex } from './range-index.ts';
import { StoreEvent } from './store-event.ts';
import { type Key, type KeyValue, type Revision, revision } from './types.ts';
import type { StoreWatchRequest, Watcher, WatchSink } from './watcher.ts';

/** The part of the store that the hub uses. */
export interface WatchSource {
  revision(): number;
  compactRevision(): number;
  /**
   * Returns the key's value at revision `main`, or undefined if it did not exist or that revision is
   * compacted.
   */
  kvAt(key: Key, main: number): KeyValue | undefined;
  scan(fromMain: number, endMain: number, visit: VisitRecord): void;
}

/** One change of a transaction, as it was written. */
export interface StoreChange {
  readonly key: Key;
  readonly main: number;
  readonly record: Uint8Array;
  readonly tombstone: boolean;
}

/** A `paused` watcher is in no group and costs nothing. It is usually unsynced when it resumes. */
type Phase = 'synced' | 'unsynced' | 'paused' | 'ended';

/**
 * The empty list from which all pending lists start, so that watchers with the same events share one list.
 */
const noEvents = new SharedList<StoreEvent>();

class HubWatcher implements Watcher {
  readonly from: Key;
  readonly end: Key;
  readonly single: boolean;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly sink: WatchSink;
  hub: WatchHub;
  phase: Phase = 'ended';
  /**
   * For an unsynced watcher, the first undelivered revision. For a synced one, the first revision that it
   * wants.
   */
  next: number;
  /** The events of the delivery in progress. */
  pending: SharedList<StoreEvent> = noEvents;

  constructor(hub: WatchHub, request: StoreWatchRequest, sink: WatchSink, next: number) {
    // etcd treats an empty key as the smallest key.
    const range = request.key === '' ? { ...request, key: '\0' } : request;
    this.from = range.key;
    this.end = endOf(range);
    this.single = isSingleKey(range);
    this.prevKv = request.prevKv ?? false;
    this.noPut = request.filters?.includes('no-put') ?? false;
    this.noDelete = request.filters?.includes('no-delete') ?? false;
    this.sink = sink;
    this.hub = hub;
    this.next = next;
  }

  get synced(): boolean {
    return this.phase === 'synced';
  }

  pause(): void {
    this.hub.pause(this);
  }

  resume(): void {
    this.hub.resume(this);
  }

  cancel(): void {
    this.hub.remove(this);
  }
}

/** Indexes watchers by what they watch: single keys in a map, and ranges in an interval tree. */
class WatcherGroup {
  readonly #keys = new Map<Key, Set<HubWatcher>>();
  readonly #ranges = new RangeIndex<HubWatcher>();
  /** The watchers in the order in which they were added. */
  readonly members = new Set<HubWatcher>();

  add(watcher: HubWatcher): void {
    this.members.add(watcher);
    if (!watcher.single) {
      this.#ranges.add(watcher.from, watcher.end, watcher);
      return;
    }
    const same = this.#keys.get(watcher.from);
    if (same === undefined) this.#keys.set(watcher.from, new Set([watcher]));
    else same.add(watcher);
  }

  delete(watcher: HubWatcher): void {
    this.members.delete(watcher);
    if (!watcher.single) {
      this.#ranges.delete(watcher.from, watcher.end, watcher);
      return;
    }
    const same = must(this.#keys.get(watcher.from));
    same.delete(watcher);
    if (same.size === 0) this.#keys.delete(watcher.from);
  }

  /** Visits all watchers of `key`. */
  visit(key: Key, visit: (watcher: HubWatcher) => void): void {
    const same = this.#keys.get(key);
    if (same !== undefined) {
      for (const watcher of same) visit(watcher);
    }
    this.#ranges.visit(key, visit);
  }
}

/**
 * All watchers of a store (etcd's watchableStore). Synced watchers receive each transaction as it ends.
 * Unsynced ones catch up from the backend in round-robin order, a bounded window of revisions at a time.
 */
export class WatchHub {
  readonly #source: WatchSource;
  readonly #synced = new WatcherGroup();
  readonly #unsynced = new WatcherGroup();
  readonly #paused = new Set<HubWatcher>();
  #touched: HubWatcher[] = [];
  /** The revision up to which synced watchers have been notified. */
  #delivered: number;

  constructor(source: WatchSource) {
    this.#source = source;
    this.#delivered = 0;
  }

  get watcherCount(): number {
    return this.#synced.members.size + this.slowWatcherCount;
  }

  get slowWatcherCount(): number {
    return this.#unsynced.members.size + this.#paused.size;
  }

  watch(request: StoreWatchRequest, sink: WatchSink): Watcher {
    const start = request.startRevision ?? 0;
    const upcoming = this.#source.revision() + 1;
    const watcher = new HubWatcher(this, request, sink, start > 0 ? start : upcoming);
    this.#join(watcher);
    return watcher;
  }

  remove(watcher: HubWatcher): void {
    this.#leave(watcher);
    watcher.phase = 'ended';
    watcher.pending = noEvents;
  }

  /** Stops delivering to `watcher`. After it resumes, it catches up from the backend. */
  pause(watcher: HubWatcher): void {
    if (watcher.phase === 'ended' || watcher.phase === 'paused') return;
    // A synced watcher has received everything so far. Any pending events are delivered before anything else
    // happens.
    if (watcher.phase === 'synced') watcher.next = Math.max(watcher.next, this.#delivered + 1);
    this.#leave(watcher);
    watcher.phase = 'paused';
    this.#paused.add(watcher);
  }

  resume(watcher: HubWatcher): void {
    if (watcher.phase !== 'paused') return;
    this.#leave(watcher);
    this.#join(watcher);
  }

  /** Delivers the changes of one transaction that has just ended. */
  notify(changes: readonly StoreChange[]): void {
    this.#delivered = this.#source.revision();
    if (this.#synced.members.size === 0) return;
    for (const change of changes) this.#offer(this.#synced, 0, change);
    this.#deliver();
  }

  /**
   * Advances the longest-waiting unsynced watcher by at most `revisionsMax` revisions, along with all others
   * whose next revision is in the same window. Reports whether unsynced watchers remain.
   */
  sync(revisionsMax: number): boolean {
    assert(revisionsMax > 0, 'revisionsMax must be positive');
    this.#endCompacted();
    const [first] = this.#unsynced.members;
    if (first === undefined) return false;
    const from = first.next;
    const end = Math.min(from + revisionsMax, this.#source.revision() + 1);
    this.#source.scan(from, end, (main, _sub, record) => {
      const { key, version } = decodeHead(record);
      // The record is marked volatile, because the backend may reuse its bytes.
      this.#offer(this.#unsynced, from, { key, main, record, tombstone: version === 0 }, true);
    });
    for (const watcher of this.#unsynced.members) {
      if (watcher.next < from || watcher.next >= end) continue;
      // Leaving and rejoining moves the watchers that are still unsynced to the back of the queue.
      this.#leave(watcher);
      watcher.next = end;
      this.#join(watcher);
    }
    this.#deliver();
    return this.#unsynced.members.size > 0;
  }

  /** Takes over all watchers of `other`. Each resumes from its position. */
  adopt(other: WatchHub): void {
    for (const watchers of [other.#synced.members, other.#unsynced.members, other.#paused]) {
      for (const watcher of watchers) {
        if (watcher.synced) watcher.next = Math.max(watcher.next, other.#source.revision() + 1);
        const paused = watcher.phase === 'paused';
        other.#leave(watcher);
        watcher.hub = this;
        this.#join(watcher);
        if (paused) this.pause(watcher);
      }
    }
  }

  checkInvariants(): void {
    for (const watcher of this.#synced.members) {
      assert(watcher.phase === 'synced', 'watcher in the synced group must be synced');
      assert(watcher.pending.length === 0, 'no events may be pending between deliveries');
    }
    for (const watcher of this.#unsynced.members) {
      assert(watcher.phase === 'unsynced', 'watcher in the unsynced group must be unsynced');
      assert(watcher.next <= this.#source.revision(), 'unsynced watcher must be behind the store');
      assert(watcher.pending.length === 0, 'no events may be pending between deliveries');
    }
    for (const watcher of this.#paused)
      assert(watcher.phase === 'paused', 'watcher in the paused set must be paused');
  }

  #join(watcher: HubWatcher): void {
    const synced = watcher.next > this.#source.revision();
    watcher.phase = synced ? 'synced' : 'unsynced';
    (synced ? this.#synced : this.#unsynced).add(watcher);
  }

  #leave(watcher: HubWatcher): void {
    if (watcher.phase === 'ended') return;
    (watcher.phase === 'synced'
      ? this.#synced
      : watcher.phase === 'unsynced'
        ? this.#unsynced
        : this.#paused
    ).delete(watcher);
    watcher.phase = 'ended';
  }

  #endCompacted(): void {
    const compactRevision = this.#source.compactRevision();
    for (const watcher of this.#unsynced.members) {
      // An earlier watcher's sink may have cancelled this one.
      if (watcher.phase === 'ended' || watcher.next >= compactRevision) continue;
      this.remove(watcher);
      watcher.sink.compacted(revision(compactRevision));
    }
  }

  /**
   * Queues a change for each matching watcher in `group` whose next revision is at least `from`. Watchers
   * before that window are served by another pass. The watchers share the events.
   */
  #offer(group: WatcherGroup, from: number, change: StoreChange, volatile = false): void {
    let plain: StoreEvent | undefined;
    let withPrevKv: StoreEvent | undefined;
    group.visit(change.key, (watcher) => {
      if (watcher.next < from || change.main < watcher.next) return;
      if (change.tombstone ? watcher.noDelete : watcher.noPut) return;
      if (watcher.pending === noEvents) this.#touched.push(watcher);
      plain ??= new StoreEvent(
        change.main,
        volatile ? change.record.slice() : change.record,
        change.tombstone,
      );
      if (watcher.prevKv) withPrevKv ??= this.#withPrevKv(plain);
      watcher.pending = watcher.pending.append(watcher.prevKv ? withPrevKv! : plain);
    });
  }

  /** Adds the previous kv, unless the event is a create or the previous revision is compacted. */
  #withPrevKv(event: StoreEvent): StoreEvent {
    const { kv } = event;
    if (kv.createRevision === kv.modRevision) return event;
    const prevKv = this.#source.kvAt(kv.key, kv.modRevision - 1);
    return prevKv === undefined ? event : event.withPrevKv(prevKv);
  }

  /**
   * Delivers the pending events. Sinks run last, when the hub is consistent, because they may call back into
   * it.
   */
  #deliver(): void {
    const touched = this.#touched;
    this.#touched = [];
    noEvents.clearSuccessors();
    for (const watcher of touched) {
      const { items } = watcher.pending;
      watcher.pending = noEvents;
      // The list is empty if an earlier sink has cancelled this watcher.
      if (items.length > 0) watcher.sink.events(items, items[items.length - 1]!.modRevision as Revision);
    }
  }
}
