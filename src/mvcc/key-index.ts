import { assert } from '../base/assert.ts';
import { HistoryRows } from './index/history-rows.ts';
import { KeyTree, type Leaf, type LeafWalk } from './index/key-tree.ts';
import { KeyBuffer } from './index/packed-keys.ts';
import { unboundedEnd } from './key-range.ts';
import { type Key, type LeaseId, noLease } from './types.ts';

/**
 * One change to a key (etcd's Revision). `main` is the transaction's revision, and `sub` the change's
 * position in it.
 */
export interface Change {
  readonly main: number;
  readonly sub: number;
}

/** A change with the fields of its record. They are all 0 for a tombstone. */
export interface LoadedChange extends Change {
  readonly createRevision: number;
  readonly version: number;
  readonly lease: LeaseId;
}

/**
 * The estimated memory of a key apart from its bytes, and of each change. test/mvcc/key-index.test.ts
 * compares them with the real allocations.
 */
const keyOverheadBytes = 56;
const changeBytes = 16;

const sought = new KeyBuffer();

/**
 * The changes to one key, oldest first (etcd's keyIndex). A generation of the key is a run of puts that ends
 * with a tombstone. A transaction may change a key more than once, by putting and deleting it in either
 * order. A read at that revision sees the last change.
 *
 * This is a handle for a row of the index. It is valid until a key is added to the index or removed from it,
 * which `KeyIndex.open` and `KeyIndex.compactBefore` may do.
 */
export class KeyHistory {
  readonly #leaf: Leaf<HistoryRows>;
  readonly #layout: number;
  /** The position in `leaf`. */
  readonly row: number;
  #key: Key | undefined;

  constructor(leaf: Leaf<HistoryRows>, row: number, key?: Key) {
    this.#leaf = leaf;
    this.#layout = leaf.layout;
    this.row = row;
    this.#key = key;
  }

  /** The leaf that has the key. Only the index and the record cache use it. */
  get leaf(): Leaf<HistoryRows> {
    assert(this.#leaf.layout === this.#layout, 'history must not be used after keys were added or removed');
    return this.#leaf;
  }

  get key(): Key {
    this.#key ??= this.leaf.keys.text(this.row);
    return this.#key;
  }

  get length(): number {
    return this.leaf.rows.length(this.row);
  }

  get exists(): boolean {
    return this.leaf.rows.isLive(this.row);
  }

  /** The create revision of the newest record. Like `version` and `lease`, it is 0 if the key is deleted. */
  get createRevision(): number {
    return this.leaf.rows.createRevision(this.row);
  }

  get version(): number {
    return this.leaf.rows.version(this.row);
  }

  get lease(): LeaseId {
    return this.leaf.rows.lease(this.row);
  }

  /** The digest of the newest record, or 0 while the key does not exist. See state-hash.ts. */
  get digest(): number {
    return this.leaf.rows.digest(this.row);
  }

  set digest(digest: number) {
    this.leaf.rows.setDigest(this.row, digest);
  }

  change(at: number): Change {
    return { main: this.mainAt(at), sub: this.subAt(at) };
  }

  mainAt(at: number): number {
    return Math.floor(this.leaf.rows.stamp(this.row, at) / 2);
  }

  subAt(at: number): number {
    return this.leaf.rows.sub(this.row, at);
  }

  isTombstone(at: number): boolean {
    return (this.leaf.rows.stamp(this.row, at) & 1) === 1;
  }

  /**
   * Returns the index of the put that is current at revision `main`, or -1 if the key does not exist then.
   */
  at(main: number): number {
    const at = this.leaf.rows.search(this.row, main);
    return at < 0 || this.isTombstone(at) ? -1 : at;
  }

  /** Returns how many of the oldest changes `KeyIndex.compactBefore` removes. */
  countSuperseded(main: number, compactRevision: number, visitedSub: number): number {
    const at = this.leaf.rows.search(this.row, main);
    if (at < 0 || (this.mainAt(at) === main && this.subAt(at) > visitedSub)) return 0;
    return this.isTombstone(at) && this.mainAt(at) < compactRevision ? at + 1 : at;
  }
}

/**
 * The in-memory index of all keys that have a history. Its data is outside the JavaScript heap, in the
 * leaves of a tree that also counts the keys that currently exist. index/history-rows.ts has the layout.
 */
export class KeyIndex {
  readonly #tree = new KeyTree(new HistoryRows());
  #memoryBytes = 0;

  /** An estimate of the index's memory. It depends only on the contents, and falls as soon as they do. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  get(key: Key): KeyHistory | undefined {
    const leaf = this.#tree.find(sought.setText(key));
    return leaf && new KeyHistory(leaf, this.#tree.openedAt, key);
  }

  /** Returns the history of `key`, creating it if necessary. The caller then adds a change to it. */
  open(key: Key): KeyHistory {
    const leaf = this.#tree.open(sought.setText(key));
    return new KeyHistory(leaf, this.#tree.openedAt, key);
  }

  /**
   * Adds the change of a stored record, whose key is `bytes[start..end)`. It creates neither a string nor a
   * handle, because it runs for every record at startup.
   */
  load(bytes: Uint8Array, start: number, end: number, change: LoadedChange): void {
    const leaf = this.#tree.open(sought.setBytes(bytes, start, end));
    this.#add(leaf, this.#tree.openedAt, change, change.createRevision, change.version, change.lease);
  }

  put(history: KeyHistory, change: Change, createRevision: number, version: number, lease: LeaseId): void {
    this.#add(history.leaf, history.row, change, createRevision, version, lease);
  }

  /** Adds a tombstone. The key stays in the index, so handles and cursors stay valid. */
  delete(history: KeyHistory, change: Change): void {
    this.#add(history.leaf, history.row, change, 0, 0, noLease);
  }

  /**
   * Removes and returns the changes of `key` that its last change at `main` superseded. That change is
   * removed too if it is a tombstone before `compactRevision`. A tombstone at the compacted revision stays,
   * because a watch that starts there must see the delete. Removes the key if its history is then empty.
   *
   * Removes nothing if the key changes again in `main` after `visitedSub`. A scan that has only come that far
   * has yet to hash the later record, and calls this again when it gets there.
   */
  compactBefore(key: Key, main: number, compactRevision: number, visitedSub = Infinity): readonly Change[] {
    const history = this.get(key);
    const count = history?.countSuperseded(main, compactRevision, visitedSub) ?? 0;
    if (history === undefined || count === 0) return [];
    const dropped: Change[] = [];
    for (let i = 0; i < count; i++) dropped.push(history.change(i));
    const { leaf, row } = history;
    this.#memoryBytes -= memoryBytesOf(leaf, row);
    leaf.rows.dropOldest(row, count);
    this.#memoryBytes += memoryBytesOf(leaf, row);
    if (history.length === 0) this.#tree.remove(leaf, row);
    return dropped;
  }

  /** Iterates over the keys in [from, end) that currently exist. Runs of deleted keys take O(log n). */
  existing(from: Key, end: Key): KeyCursor {
    return new KeyCursor(this.#tree.leaves(from, end, 'live'), true);
  }

  /** Like `existing`, but iterates a whole leaf of the index at a time. */
  existingLeaves(from: Key, end: Key): LeafCursor {
    return new LeafCursor(this.#tree.leaves(from, end, 'live'));
  }

  /** Counts the keys in [from, end) that currently exist, in O(log n). */
  existingCount(from: Key, end: Key): number {
    return from < end ? this.#tree.countLiveBefore(end) - this.#tree.countLiveBefore(from) : 0;
  }

  /** Iterates over the keys in [from, end) that have a history. */
  all(from: Key, end: Key): KeyCursor {
    return new KeyCursor(this.#tree.leaves(from, end, 'all'), false);
  }

  checkInvariants(): void {
    this.#tree.checkInvariants();
    let memoryBytes = 0;
    const cursor = this.all('', unboundedEnd);
    while (cursor.next()) {
      const history = cursor.value;
      const { length } = history;
      assert(length > 0, 'indexed key must have a history');
      assert(
        history.exists === !history.isTombstone(length - 1),
        'key must exist unless its newest change is a tombstone',
      );
      memoryBytes += memoryBytesOf(history.leaf, history.row);
      for (let i = 1; i < length; i++) {
        assert(
          isBefore(history.leaf.rows, history.row, i - 1, history.change(i)),
          'changes must be in revision order',
        );
        assert(
          !(history.isTombstone(i - 1) && history.isTombstone(i)),
          'tombstone must not follow a tombstone',
        );
      }
    }
    assert(memoryBytes === this.#memoryBytes, 'memory estimate must match the contents');
  }

  /** Adds a change, which is a tombstone if `version` is 0. */
  #add(
    leaf: Leaf<HistoryRows>,
    row: number,
    change: Change,
    createRevision: number,
    version: number,
    lease: LeaseId,
  ): void {
    const { rows } = leaf;
    const length = rows.length(row);
    const existed = rows.isLive(row);
    const exists = version > 0;
    assert(
      length === 0 ? change.main > 0 : isBefore(rows, row, length - 1, change),
      'changes to a key must be added in revision order',
    );
    rows.add(row, change.main * 2 + (exists ? 0 : 1), change.sub, createRevision, version, lease);
    if (exists !== existed) leaf.addLive(exists ? 1 : -1);
    const keyBytes = leaf.keys.lengthAt(row);
    this.#memoryBytes +=
      estimateBytes(keyBytes, length + 1, exists) - estimateBytes(keyBytes, length, existed);
  }
}

/** A position in the index. It is valid until a key is added or removed. */
export class KeyCursor {
  readonly #walk: LeafWalk<HistoryRows>;
  readonly #skipsDeleted: boolean;
  #nextRow = 0;
  #value: KeyHistory | undefined;

  constructor(walk: LeafWalk<HistoryRows>, skipsDeleted: boolean) {
    this.#walk = walk;
    this.#skipsDeleted = skipsDeleted;
  }

  /** Advances to the next key. Returns false at the end. */
  next(): boolean {
    const walk = this.#walk;
    for (;;) {
      while (this.#nextRow < walk.to) {
        const row = this.#nextRow++;
        if (this.#skipsDeleted && !walk.leaf.rows.isLive(row)) continue;
        this.#value = new KeyHistory(walk.leaf, row);
        return true;
      }
      if (!walk.next()) return false;
      this.#nextRow = walk.from;
    }
  }

  get key(): Key {
    return this.value.key;
  }

  /** The history of the key that `next` found. */
  get value(): KeyHistory {
    return this.#value!;
  }
}

/**
 * A cursor over the leaves of the index. It numbers the existing keys of each leaf from 0, and is valid until
 * the index changes.
 */
export class LeafCursor {
  readonly #walk: LeafWalk<HistoryRows>;
  /** The rows of the existing keys, once they are needed for a leaf that also has deleted keys. */
  #liveRows: number[] | undefined;
  /** The existing keys [from, to) of this leaf are in the range. */
  from = 0;
  to = 0;

  constructor(walk: LeafWalk<HistoryRows>) {
    this.#walk = walk;
  }

  /** Advances to the next leaf that has an existing key in the range. Returns false at the end. */
  next(): boolean {
    const walk = this.#walk;
    this.#liveRows = undefined;
    while (walk.next()) {
      const { leaf } = walk;
      this.from = leaf.rows.countLive(walk.from);
      this.to = walk.to === leaf.keys.count ? leaf.live : leaf.rows.countLive(walk.to);
      if (this.to > this.from) return true;
    }
    return false;
  }

  /** The number of existing keys in the leaf. */
  get length(): number {
    return this.#walk.leaf.live;
  }

  /** The rows of the leaf. Only the record cache uses them. */
  get rows(): HistoryRows {
    return this.#walk.leaf.rows;
  }

  /** Returns the history of existing key `i`. */
  history(i: number): KeyHistory {
    const { leaf } = this.#walk;
    if (leaf.live === leaf.keys.count) return new KeyHistory(leaf, i);
    if (this.#liveRows === undefined) {
      this.#liveRows = [];
      for (let row = 0; row < leaf.keys.count; row++) if (leaf.rows.isLive(row)) this.#liveRows.push(row);
    }
    return new KeyHistory(leaf, this.#liveRows[i]!);
  }
}

/**
 * Estimates the memory of a key. A key with only a tombstone counts as freed, although it stays until the next
 * compaction. Otherwise a delete and a compaction at its revision could not resolve the NOSPACE alarm, which
 * prevents the puts that would create a later revision.
 */
function estimateBytes(keyBytes: number, changes: number, exists: boolean): number {
  if (changes === 0 || (changes === 1 && !exists)) return 0;
  return keyOverheadBytes + keyBytes + changes * changeBytes;
}

function memoryBytesOf({ keys, rows }: Leaf<HistoryRows>, row: number): number {
  return estimateBytes(keys.lengthAt(row), rows.length(row), rows.isLive(row));
}

/** Reports whether change `at` of a row precedes `change`. */
function isBefore(rows: HistoryRows, row: number, at: number, { main, sub }: Change): boolean {
  const own = Math.floor(rows.stamp(row, at) / 2);
  return own < main || (own === main && rows.sub(row, at) < sub);
}
