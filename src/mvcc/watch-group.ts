import { must } from '../base/assert.ts';
import { SharedList } from '../base/shared-list.ts';
import { endOf, isSingleKey } from './key-range.ts';
import { RangeIndex } from './range-index.ts';
import { StoreEvent } from './store-event.ts';
import type { Key, KeyValue, Revision } from './types.ts';
import type { StoreWatchRequest, WatchSink } from './watcher.ts';

/** One change of a transaction, as it was written. */
export interface StoreChange {
  readonly key: Key;
  readonly main: number;
  readonly record: Uint8Array;
  readonly tombstone: boolean;
}

/** Returns the value that a key had before revision `main`, if it can be read. */
export type ReadPrevious = (key: Key, main: number) => KeyValue | undefined;

/**
 * The empty list from which all pending lists start, so that watchers with the same events share one list.
 */
const noEvents = new SharedList<StoreEvent>();

/** What one watcher watches, and how far its delivery has come. */
export class Subscription {
  readonly from: Key;
  readonly end: Key;
  readonly single: boolean;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly sink: WatchSink;
  /** Undefined while the watcher is paused, and after it has ended. */
  group: WatchGroup | undefined;
  /** The first revision that the watcher wants. It is not advanced while the watcher is in a group. */
  next: number;
  /** The events that its sink has not received yet. */
  pending = noEvents;
  /** The revision of the first event in `pending` or in the sink's parts, or 0 if there is none. */
  openRevision = 0;

  constructor(request: StoreWatchRequest, sink: WatchSink, next: number) {
    // etcd treats an empty key as the smallest key.
    const range = request.key === '' ? { ...request, key: '\0' } : request;
    this.from = range.key;
    this.end = endOf(range);
    this.single = isSingleKey(range);
    this.prevKv = request.prevKv ?? false;
    this.noPut = request.filters?.includes('no-put') ?? false;
    this.noDelete = request.filters?.includes('no-delete') ?? false;
    this.sink = sink;
    this.next = next;
  }
}

/**
 * Watchers at the same position in the history, indexed by what they watch: single keys in a map, and ranges
 * in an interval tree. The position belongs to the group, so advancing it costs nothing per watcher.
 *
 * A group alternates between `offer`, which queues changes for the matching watchers, and `deliver`.
 */
export class WatchGroup {
  /** The revision of the next change to offer. */
  main: number;
  /** The sub revision of that change. If it is not 0, the group is inside a revision. */
  sub = 0;
  /** Whether the watchers were synced until a revision was too much work to deliver at once. */
  wasSynced = false;
  /** The watchers in the order in which they were added. */
  readonly members = new Set<Subscription>();
  readonly #keys = new Map<Key, Set<Subscription>>();
  readonly #ranges = new RangeIndex<Subscription>();
  /** The watchers with an `openRevision`. */
  #touched: Subscription[] = [];
  /** The index in `#touched` at which an unfinished `deliver` continues. */
  #deliveredCount = 0;

  constructor(main: number) {
    this.main = main;
  }

  get size(): number {
    return this.members.size;
  }

  /** Whether `deliver` has more watchers to serve, which must happen before the next `offer`. */
  get isDelivering(): boolean {
    return this.#deliveredCount > 0;
  }

  /** Whether all changes before revision `main` are delivered, and no later one is offered. */
  get isSettled(): boolean {
    return this.sub === 0 && this.#touched.length === 0;
  }

  add(watcher: Subscription): void {
    watcher.group = this;
    this.members.add(watcher);
    if (!watcher.single) {
      this.#ranges.add(watcher.from, watcher.end, watcher);
      return;
    }
    this.#keys.getOrInsertComputed(watcher.from, () => new Set()).add(watcher);
  }

  /** Removes a watcher, and sets its `next` to the first revision that it has not received whole. */
  delete(watcher: Subscription): void {
    watcher.next = watcher.openRevision || Math.max(watcher.next, this.main);
    watcher.group = undefined;
    watcher.pending = noEvents;
    watcher.openRevision = 0;
    this.members.delete(watcher);
    if (!watcher.single) {
      this.#ranges.delete(watcher.from, watcher.end, watcher);
      return;
    }
    const same = must(this.#keys.get(watcher.from));
    same.delete(watcher);
    if (same.size === 0) this.#keys.delete(watcher.from);
  }

  /** Moves up to `countMax` watchers to `target`. Neither group may have offered them a change of `main`. */
  moveTo(target: WatchGroup, countMax = Infinity): void {
    let count = 0;
    for (const watcher of this.members) {
      if (count++ === countMax) return;
      this.delete(watcher);
      target.add(watcher);
    }
  }

  /**
   * Queues a change for each matching watcher. They share the event. A `volatile` record is copied, because
   * the backend may reuse its bytes.
   *
   * @returns the number of watchers whose range contains the key
   */
  offer(change: StoreChange, readPrevious: ReadPrevious, volatile: boolean): number {
    let plain: StoreEvent | undefined;
    let withPrevKv: StoreEvent | undefined;
    let count = 0;
    const queue = (watcher: Subscription): void => {
      count++;
      if (change.main < watcher.next || (change.tombstone ? watcher.noDelete : watcher.noPut)) return;
      if (watcher.openRevision === 0) {
        watcher.openRevision = change.main;
        this.#touched.push(watcher);
      }
      plain ??= new StoreEvent(
        change.main,
        volatile ? change.record.slice() : change.record,
        change.tombstone,
      );
      if (watcher.prevKv) withPrevKv ??= addPrevKv(plain, readPrevious);
      watcher.pending = watcher.pending.append(watcher.prevKv ? withPrevKv! : plain);
    };
    const same = this.#keys.get(change.key);
    if (same !== undefined) for (const watcher of same) queue(watcher);
    this.#ranges.visit(change.key, queue);
    return count;
  }

  /**
   * Passes the queued events to the sinks of up to `countMax` watchers. Inside a revision, only sinks that
   * accept parts receive them. A sink may add, pause and cancel watchers.
   */
  deliver(countMax: number): void {
    const touched = this.#touched;
    if (touched.length === 0) return;
    noEvents.clearSuccessors();
    const end = Math.min(touched.length, this.#deliveredCount + countMax);
    for (let i = this.#deliveredCount; i < end; i++) {
      const watcher = touched[i]!;
      // The watcher may have been paused or cancelled since it was offered a change.
      if (watcher.group !== this || watcher.openRevision === 0) continue;
      if (this.sub === 0) deliverWhole(watcher);
      else deliverPart(watcher);
    }
    this.#deliveredCount = end < touched.length ? end : 0;
    if (end === touched.length && this.sub === 0) this.#touched = [];
  }
}

function deliverWhole(watcher: Subscription): void {
  const { items } = watcher.pending;
  watcher.pending = noEvents;
  watcher.openRevision = 0;
  watcher.sink.events(items, items[items.length - 1]!.modRevision as Revision);
}

/** Delivers all pending events but the last, so that the call that completes the revision has an event. */
function deliverPart(watcher: Subscription): void {
  const { pending, sink } = watcher;
  if (sink.parts === undefined || pending.length < 2) return;
  watcher.pending = noEvents.append(pending.last);
  sink.parts.add(pending.withoutLast.items);
}

/** Adds the previous kv, unless the event is a create or the previous revision is compacted. */
function addPrevKv(event: StoreEvent, readPrevious: ReadPrevious): StoreEvent {
  const { kv } = event;
  if (kv.createRevision === kv.modRevision) return event;
  const prevKv = readPrevious(kv.key, kv.modRevision);
  return prevKv === undefined ? event : event.withPrevKv(prevKv);
}
