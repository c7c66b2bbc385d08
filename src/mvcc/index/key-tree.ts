import { assert } from '../../base/assert.ts';
import type { Key } from '../types.ts';
import { KeyBuffer, nodeKeysMax, PackedKeys } from './packed-keys.ts';

/** A leaf with fewer keys is merged with a sibling that has room for them. */
const leafKeysMin = nodeKeysMax / 4;

/** The data of the keys of one leaf, with one row per key. */
export interface Rows<Self> {
  /** Inserts an empty row, which is not live. */
  insert(at: number): void;
  /** Removes a row that is not live. */
  remove(at: number): void;
  /** Moves the rows from `from` on to a new object. */
  splitOff(from: number): Self;
  /** Appends the rows of `right`. Returns false and changes nothing if that would take too long. */
  append(right: Self): boolean;
  /** Returns the number of live rows before row `end`. */
  countLive(end: number): number;
}

export class Leaf<R> {
  parent: Branch<R> | undefined;
  /** The number of live rows. */
  live = 0;
  readonly keys: PackedKeys;
  readonly rows: R;
  /** Increases whenever keys change their positions, so that the use of an outdated position is detected. */
  layout = 0;
  /** The position after the last inserted key, or -1. An insertion there indicates ascending keys. */
  nextInsertion = -1;

  constructor(keys: PackedKeys, rows: R) {
    this.keys = keys;
    this.rows = rows;
  }

  /** Records that a row became live (1) or stopped being live (-1). */
  addLive(change: number): void {
    this.live += change;
    for (let node = this.parent; node !== undefined; node = node.parent) node.live += change;
  }
}

class Branch<R> {
  parent: Branch<R> | undefined;
  /** The number of live rows in the subtree. */
  live = 0;
  /** The keys of `children[i]` are less than separator `i`, and those of later children are not. */
  readonly separators: PackedKeys;
  readonly children: Node<R>[];

  constructor(separators: PackedKeys, children: Node<R>[]) {
    this.separators = separators;
    this.children = children;
    for (const child of children) {
      child.parent = this;
      this.live += child.live;
    }
  }

  childIndexOf(key: KeyBuffer): number {
    const at = this.separators.search(key);
    return at < 0 ? ~at : at + 1;
  }
}

type Node<R> = Leaf<R> | Branch<R>;

/** Holds a key while it moves from one node to another. */
const moved = new KeyBuffer();
/** Holds a bound of a range. */
const bound = new KeyBuffer();

/**
 * A B+-tree of byte strings whose nodes keep their contents in typed arrays. The JavaScript heap has a few
 * objects per leaf and none per key, so the garbage collector has little to trace, and growth never copies
 * more than one node. Each node counts the live rows below it.
 *
 * Branches are removed when they are empty, but are not merged, because they are 64 times rarer than leaves.
 */
export class KeyTree<R extends Rows<R>> {
  #root: Node<R>;
  /** The position of the key that `find` or `open` last found or added, in the leaf that it returned. */
  openedAt = 0;
  /** Whether `open` added that key. */
  isNew = false;
  /**
   * The leaf of the last `open`, and the separator that bounds it from above, if any. They save the search
   * for ascending keys. The leaf is reset whenever separators change.
   */
  #recent: Leaf<R> | undefined;
  #fence: PackedKeys | undefined;
  #fenceAt = 0;
  /** The leaf in which a key was last found, unless that leaf has left the tree. Lookups try it first. */
  #found: Leaf<R> | undefined;

  constructor(emptyRows: R) {
    this.#root = new Leaf(new PackedKeys(), emptyRows);
  }

  get live(): number {
    return this.#root.live;
  }

  /** Returns the leaf that has `key`, or would have it. */
  #leafOf(key: KeyBuffer): Leaf<R> {
    let node = this.#root;
    while (node instanceof Branch) node = node.children[node.childIndexOf(key)]!;
    return node;
  }

  /** Returns the leaf that has `key`, if there is one. */
  find(key: KeyBuffer): Leaf<R> | undefined {
    if (this.#isInFound(key)) return this.#found;
    const leaf = this.#leafOf(key);
    this.openedAt = leaf.keys.search(key);
    return this.openedAt < 0 ? undefined : (this.#found = leaf);
  }

  #isInFound(key: KeyBuffer): boolean {
    if (this.#found === undefined) return false;
    this.openedAt = this.#found.keys.search(key);
    return this.openedAt >= 0;
  }

  /** Returns the leaf that has `key`, after adding the key with an empty row if necessary. */
  open(key: KeyBuffer): Leaf<R> {
    const recent = this.#recent;
    if (recent !== undefined && this.#continues(recent, key))
      return this.#insert(recent, recent.nextInsertion, key);
    this.isNew = false;
    if (this.#isInFound(key)) return this.#found!;
    let node = this.#root;
    this.#fence = undefined;
    while (node instanceof Branch) {
      const child = node.childIndexOf(key);
      if (child < node.separators.count) {
        this.#fence = node.separators;
        this.#fenceAt = child;
      }
      node = node.children[child]!;
    }
    this.#recent = node;
    const at = node.keys.search(key);
    if (at < 0) return this.#insert(node, ~at, key);
    this.openedAt = at;
    this.#found = node;
    return node;
  }

  /** Reports whether `key` belongs directly after the last key that was inserted into the recent leaf. */
  #continues({ keys, nextInsertion: at }: Leaf<R>, key: KeyBuffer): boolean {
    if (at < 0 || keys.compare(at - 1, key) >= 0) return false;
    if (at < keys.count) return keys.compare(at, key) > 0;
    return this.#fence === undefined || this.#fence.compare(this.#fenceAt, key) > 0;
  }

  /** Adds `key` at its insertion point. Returns the leaf that then has it. */
  #insert(leaf: Leaf<R>, at: number, key: KeyBuffer): Leaf<R> {
    let target = leaf;
    let position = at;
    if (leaf.keys.isFull) {
      // Ascending keys split the leaf where they arrive, which leaves full leaves behind.
      const { count } = leaf.keys;
      const from = at === leaf.nextInsertion ? at : count >> 1;
      const right = this.#splitLeaf(leaf, from, from === count ? key : leaf.keys.read(from, moved));
      if (at > from || from === count) {
        target = right;
        position -= from;
      }
    }
    target.keys.insert(position, key);
    target.rows.insert(position);
    target.layout++;
    target.nextInsertion = position + 1;
    this.openedAt = position;
    this.isNew = true;
    return target;
  }

  /** Removes a key whose row is not live. */
  remove(leaf: Leaf<R>, at: number): void {
    leaf.keys.remove(at);
    leaf.rows.remove(at);
    leaf.layout++;
    leaf.nextInsertion = -1;
    const { parent } = leaf;
    if (parent === undefined || leaf.keys.count >= leafKeysMin) return;
    if (leaf.keys.count === 0) {
      this.#detach(leaf);
      return;
    }
    const siblings = parent.children as Leaf<R>[];
    const i = siblings.indexOf(leaf);
    if (i > 0 && this.#merge(siblings[i - 1]!, leaf)) return;
    if (i + 1 < siblings.length) this.#merge(leaf, siblings[i + 1]!);
  }

  /** Returns the number of live rows whose keys are less than `key`. */
  countLiveBefore(key: Key): number {
    bound.setText(key);
    let count = 0;
    let node = this.#root;
    while (node instanceof Branch) {
      const at = node.childIndexOf(bound);
      for (let i = 0; i < at; i++) count += node.children[i]!.live;
      node = node.children[at]!;
    }
    const end = lowerBound(node, bound);
    return count + (node.live === node.keys.count ? end : node.rows.countLive(end));
  }

  /** Iterates over the leaves that have keys in [from, end). It may skip those that have no live row. */
  leaves(from: Key, end: Key, which: 'all' | 'live'): LeafWalk<R> {
    const leaf = this.#leafOf(bound.setText(from));
    return new LeafWalk(leaf, lowerBound(leaf, bound), end, which === 'live');
  }

  /** Verifies the order of keys and separators, the counts and the balance. @throws AssertionError */
  checkInvariants(): void {
    assert(this.#root.parent === undefined, 'the root must have no parent');
    checkNode(this.#root, '', undefined);
  }

  #splitLeaf(leaf: Leaf<R>, from: number, separator: KeyBuffer): Leaf<R> {
    const keys = from === leaf.keys.count ? leaf.keys.successor(separator) : leaf.keys.splitOff(from);
    const right = new Leaf(keys, leaf.rows.splitOff(from));
    right.live = right.rows.countLive(right.keys.count);
    leaf.live -= right.live;
    leaf.layout++;
    leaf.nextInsertion = -1;
    this.#recent = undefined;
    this.#addSibling(leaf, separator, right);
    return right;
  }

  /** Adds `right`, which was split off `left`, to the parent of `left`. */
  #addSibling(left: Node<R>, separator: KeyBuffer, right: Node<R>): void {
    const { parent } = left;
    if (parent === undefined) {
      const separators = new PackedKeys();
      separators.insert(0, separator);
      this.#root = new Branch(separators, [left, right]);
      return;
    }
    const { separators, children } = parent;
    const at = children.indexOf(left);
    separators.insert(at, separator);
    children.splice(at + 1, 0, right);
    right.parent = parent;
    if (!separators.isFull) return;
    const middle = separators.count >> 1;
    const sibling = new Branch(separators.splitOff(middle + 1), children.splice(middle + 1));
    parent.live -= sibling.live;
    separators.read(middle, moved);
    separators.remove(middle);
    this.#addSibling(parent, moved, sibling);
  }

  /** Moves the keys of `right` to its left sibling, if they fit. */
  #merge(left: Leaf<R>, right: Leaf<R>): boolean {
    if (!left.keys.fitsWith(right.keys) || !left.rows.append(right.rows)) return false;
    for (let i = 0; i < right.keys.count; i++) left.keys.insert(left.keys.count, right.keys.read(i, moved));
    left.live += right.live;
    left.layout++;
    right.layout++;
    this.#detach(right);
    return true;
  }

  /** Removes a node from its parent. Its left sibling, or else its right one, takes over its key range. */
  #detach(node: Node<R>): void {
    this.#recent = undefined;
    this.#found = undefined;
    const parent = node.parent!;
    const { separators, children } = parent;
    if (children.length === 1) {
      this.#detach(parent);
      return;
    }
    const at = children.indexOf(node);
    children.splice(at, 1);
    separators.remove(Math.max(0, at - 1));
    while (this.#root instanceof Branch && this.#root.children.length === 1) {
      this.#root = this.#root.children[0]!;
      this.#root.parent = undefined;
    }
  }
}

/** A cursor over the leaves of a key range. It is valid until a key is added or removed. */
export class LeafWalk<R> {
  leaf: Leaf<R>;
  /** The keys of `leaf` that are in the range are at positions [from, to). There may be none. */
  from: number;
  to = 0;
  readonly #end: Key;
  readonly #skipsDead: boolean;
  #isStarted = false;

  constructor(leaf: Leaf<R>, from: number, end: Key, skipsDead: boolean) {
    this.leaf = leaf;
    this.from = from;
    this.#end = end;
    this.#skipsDead = skipsDead;
  }

  /** Advances to the next leaf. Returns false at the end. */
  next(): boolean {
    if (this.#isStarted) {
      const next = this.to < this.leaf.keys.count ? undefined : nextLeaf(this.leaf, this.#skipsDead);
      if (next === undefined) return false;
      this.leaf = next;
      this.from = 0;
    }
    this.#isStarted = true;
    this.to = lowerBound(this.leaf, bound.setText(this.#end));
    return true;
  }
}

/** Returns the position of the first key of `leaf` that is not less than `key`. */
function lowerBound(leaf: Leaf<unknown>, key: KeyBuffer): number {
  const at = leaf.keys.search(key);
  return at < 0 ? ~at : at;
}

function nextLeaf<R>(leaf: Leaf<R>, skipsDead: boolean): Leaf<R> | undefined {
  for (let node: Node<R> = leaf; node.parent !== undefined; node = node.parent) {
    const { children } = node.parent;
    let next = firstOf(children, children.indexOf(node) + 1, skipsDead);
    while (next instanceof Branch) next = firstOf(next.children, 0, skipsDead);
    if (next !== undefined) return next;
  }
  return undefined;
}

function firstOf<R>(nodes: readonly Node<R>[], from: number, skipsDead: boolean): Node<R> | undefined {
  for (let i = from; i < nodes.length; i++) if (!skipsDead || nodes[i]!.live > 0) return nodes[i];
  return undefined;
}

/** Checks a subtree whose keys must be in [low, high), and returns its height. */
function checkNode<R extends Rows<R>>(node: Node<R>, low: Key, high: Key | undefined): number {
  const packed = node instanceof Leaf ? node.keys : node.separators;
  const keys = Array.from({ length: packed.count }, (_, i) => packed.text(i));
  for (const [i, key] of keys.entries()) {
    assert(i === 0 ? low <= key : keys[i - 1]! < key, 'keys must be in ascending order');
    assert(high === undefined || key < high, 'key must be less than the next separator');
  }
  if (node instanceof Leaf) {
    assert(keys.length > 0 || node.parent === undefined, 'only the root may be an empty leaf');
    assert(node.live === node.rows.countLive(keys.length), 'a leaf must count its live rows');
    return 0;
  }
  assert(node.children.length === keys.length + 1, 'a branch must have one separator between two children');
  let live = 0;
  const heights = node.children.map((child, i) => {
    assert(child.parent === node, 'a node must refer to its parent');
    live += child.live;
    return checkNode(child, keys[i - 1] ?? low, keys[i] ?? high);
  });
  assert(live === node.live, 'a branch must count the live rows of its children');
  assert(new Set(heights).size === 1, 'all leaves must be at the same depth');
  return heights[0]! + 1;
}
