import { assert } from '../base/assert.ts';
import { type Cursor, type LeafCursor, OrderedMap } from '../base/ordered-map.ts';
import { unboundedEnd } from './key-range.ts';
import type { RecordRun } from './record-run.ts';
import { type Key, type LeaseId, noLease } from './types.ts';

/**
 * One change to a key (etcd's Revision). `main` is the transaction's revision, and `sub` the change's
 * position in it.
 */
export interface Change {
  readonly main: number;
  readonly sub: number;
}

/**
 * The changes to one key, oldest first (etcd's keyIndex). A generation of the key is a run of puts that ends
 * with a tombstone. Half a million changes are common, so each is stored as two numbers in two arrays instead
 * of as an object.
 *
 * A transaction may change a key more than once, by putting and deleting it in either order. A read at that
 * revision sees the last change.
 */
export class KeyHistory {
  readonly key: Key;
  /** 2 × main, plus 1 for a tombstone. */
  #mains: number[] = [];
  /** The sub revisions. Undefined while all are 0, which is the common case. */
  #subs: number[] | undefined;
  /**
   * The number of compacted changes still at the front of the arrays. Shifting the rest each time would be
   * too slow.
   */
  #compactedCount = 0;
  /**
   * The fields of the newest change, so that a put need not read it. They are zero while the key does not
   * exist.
   */
  createRevision = 0;
  version = 0;
  lease: LeaseId = noLease;
  /** The digest of the newest record, or 0 while the key does not exist. See state-hash.ts. */
  digest = 0;
  /** The newest record, if it is cached (record-cache.ts). */
  record: Uint8Array | undefined;
  /** The cache's reference bit: whether `record` was read since the last eviction pass. */
  recordUsed = false;
  /** The cached run that contains the newest record, if any (record-run.ts). */
  run: RecordRun<KeyHistory> | undefined;

  constructor(key: Key) {
    this.key = key;
  }

  get length(): number {
    return this.#mains.length - this.#compactedCount;
  }

  get exists(): boolean {
    return this.version > 0;
  }

  get newest(): Change {
    return this.change(this.length - 1);
  }

  change(at: number): Change {
    return { main: this.mainAt(at), sub: this.subAt(at) };
  }

  mainAt(at: number): number {
    return Math.floor(this.#mains[this.#compactedCount + at]! / 2);
  }

  subAt(at: number): number {
    return this.#subs?.[this.#compactedCount + at] ?? 0;
  }

  isTombstone(at: number): boolean {
    return this.#mains[this.#compactedCount + at]! % 2 === 1;
  }

  add(main: number, sub: number, tombstone: boolean): void {
    const last = this.length - 1;
    const lastMain = last < 0 ? 0 : this.mainAt(last);
    assert(
      lastMain < main || (lastMain === main && this.subAt(last) < sub),
      'changes to a key must be added in revision order',
    );
    if (sub > 0) this.#subs ??= this.#mains.map(() => 0);
    this.#mains.push(main * 2 + (tombstone ? 1 : 0));
    this.#subs?.push(sub);
  }

  /**
   * Returns the index of the put that is current at revision `main`, or -1 if the key does not exist then.
   */
  at(main: number): number {
    const at = this.#indexAt(main);
    return at < 0 || this.isTombstone(at) ? -1 : at;
  }

  /**
   * Returns the index of the last change at or before `main`, or -1. Within one revision, only the subs are
   * ordered.
   */
  #indexAt(main: number): number {
    const mains = this.#mains;
    const bound = main * 2 + 1;
    const last = mains.length - 1;
    if (mains[last]! <= bound) return last - this.#compactedCount;
    let low = this.#compactedCount;
    let high = last;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (mains[middle]! <= bound) low = middle + 1;
      else high = middle;
    }
    return low - 1 - this.#compactedCount;
  }

  /**
   * Removes and returns the changes that the last change at `main` superseded. That change is removed too if
   * it is a tombstone before `compactRevision`. A tombstone at the compacted revision stays, because a watch
   * that starts there must see the delete.
   *
   * Removes nothing if the key changes again in `main` after `visitedSub`. A scan that has only come that far
   * has yet to hash the later record, and calls this again when it gets there.
   */
  compactBefore(main: number, compactRevision: number, visitedSub = Infinity): Change[] {
    const at = this.#indexAt(main);
    if (at < 0 || (this.mainAt(at) === main && this.subAt(at) > visitedSub)) return [];
    const drop = this.isTombstone(at) && this.mainAt(at) < compactRevision ? at + 1 : at;
    if (drop === 0) return [];
    const dropped: Change[] = [];
    for (let i = 0; i < drop; i++) dropped.push(this.change(i));
    this.#dropOldest(drop);
    return dropped;
  }

  #dropOldest(count: number): void {
    this.#compactedCount += count;
    // Copies the arrays only when half of them is waste, which keeps the amortized cost constant.
    if (this.#compactedCount * 2 < this.#mains.length) return;
    this.#mains = this.#mains.slice(this.#compactedCount);
    this.#subs = this.#subs?.slice(this.#compactedCount);
    this.#compactedCount = 0;
  }
}

/**
 * The in-memory index of all keys that have a history, and a second index of the keys that currently exist.
 */
export class KeyIndex {
  readonly #all = new OrderedMap<KeyHistory>();
  readonly #existing = new OrderedMap<KeyHistory>();

  get(key: Key): KeyHistory | undefined {
    return this.#all.get(key);
  }

  /** Returns the history of `key`, creating it if necessary. */
  open(key: Key): KeyHistory {
    let history = this.#all.get(key);
    if (history === undefined) {
      history = new KeyHistory(key);
      this.#all.set(key, history);
    }
    return history;
  }

  put(
    history: KeyHistory,
    { main, sub }: Change,
    createRevision: number,
    version: number,
    lease: LeaseId,
  ): void {
    history.add(main, sub, false);
    if (!history.exists) this.#existing.set(history.key, history);
    history.createRevision = createRevision;
    history.version = version;
    history.lease = lease;
  }

  delete(history: KeyHistory, { main, sub }: Change): void {
    history.add(main, sub, true);
    if (history.exists) this.#existing.delete(history.key);
    history.createRevision = 0;
    history.version = 0;
    history.lease = noLease;
  }

  /**
   * Calls `KeyHistory.compactBefore` and returns its result. Removes the key if its history is then empty.
   */
  compactBefore(key: Key, main: number, compactRevision: number, visitedSub = Infinity): readonly Change[] {
    const history = this.#all.get(key);
    if (history === undefined) return [];
    const dropped = history.compactBefore(main, compactRevision, visitedSub);
    if (history.length === 0) this.#all.delete(key);
    return dropped;
  }

  /** Iterates over the keys in [from, end) that currently exist. */
  existing(from: Key, end: Key): Cursor<KeyHistory> {
    return this.#existing.scan(from, end);
  }

  /** Like `existing`, but iterates a whole leaf of the index at a time. */
  existingLeaves(from: Key, end: Key): LeafCursor<KeyHistory> {
    return this.#existing.scanLeaves(from, end);
  }

  /** Counts the keys in [from, end) that currently exist, in O(log n). */
  existingCount(from: Key, end: Key): number {
    return this.#existing.count(from, end);
  }

  /** Iterates over the keys in [from, end) that have a history. */
  all(from: Key, end: Key): Cursor<KeyHistory> {
    return this.#all.scan(from, end);
  }

  checkInvariants(): void {
    this.#all.checkInvariants();
    this.#existing.checkInvariants();
    let existing = 0;
    const cursor = this.#all.scan('', unboundedEnd);
    while (cursor.next()) {
      const history = cursor.value;
      const { length } = history;
      assert(length > 0, 'indexed key must have a history');
      assert(history.key === cursor.key, 'history must be stored under its own key');
      assert(
        history.exists === !history.isTombstone(length - 1),
        'key must exist unless its newest change is a tombstone',
      );
      if (history.exists) {
        existing++;
        assert(
          this.#existing.get(history.key) === history,
          'existing key must be in the index of existing keys',
        );
      }
      for (let i = 1; i < length; i++) {
        assert(isBefore(history.change(i - 1), history.change(i)), 'changes must be in revision order');
        assert(
          !(history.isTombstone(i - 1) && history.isTombstone(i)),
          'tombstone must not follow a tombstone',
        );
      }
    }
    assert(this.#existing.size === existing, 'index of existing keys must contain only existing keys');
  }
}

function isBefore(a: Change, b: Change): boolean {
  return a.main < b.main || (a.main === b.main && a.sub < b.sub);
}
