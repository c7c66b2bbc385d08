import { assert, must } from './assert.ts';

/** Maximum number of entries in a leaf or children in a branch. */
const fanoutMax = 64;
/** A node below this size is merged with a sibling, and split again if the result is too large. */
const fanoutMin = 24;

class Leaf<V> {
  keys: string[] = [];
  values: V[] = [];
  next: Leaf<V> | undefined;
  /** See `LeafCursor.note`. */
  note: unknown;

  get size(): number {
    return this.keys.length;
  }

  get fanout(): number {
    return this.keys.length;
  }
}

class Branch<V> {
  /** Keys less than `separators[i]` are in `children[0..i]`, and all other keys are in later children. */
  separators: string[] = [];
  children: Node<V>[] = [];
  size = 0;

  get fanout(): number {
    return this.children.length;
  }
}

type Node<V> = Leaf<V> | Branch<V>;

/**
 * A map sorted by key in code-unit order, implemented as a B+-tree with subtree counts. `get`, `set`,
 * `delete` and `count` take O(log n) time, and a scan follows the linked leaves.
 *
 * ```ts
 * const cursor = map.scan('a', 'c');
 * while (cursor.next()) use(cursor.key, cursor.value);
 * ```
 */
export class OrderedMap<V> {
  #root: Node<V> = new Leaf<V>();
  #size = 0;
  /** The separator produced by the last `#split`: the smallest key of the right half. */
  #splitKey = '';

  get size(): number {
    return this.#size;
  }

  get(key: string): V | undefined {
    const leaf = this.#leafOf(key);
    const at = lowerBound(leaf.keys, key);
    return leaf.keys[at] === key ? leaf.values[at] : undefined;
  }

  /** Adds or replaces an entry. Invalidates all cursors. */
  set(key: string, value: V): void {
    const left = this.#root;
    const right = this.#insert(left, key, value);
    if (right === undefined) return;
    const root = new Branch<V>();
    root.separators.push(this.#splitKey);
    root.children.push(left, right);
    root.size = left.size + right.size;
    this.#root = root;
  }

  /** Deletes an entry and returns whether it existed. Invalidates all cursors. */
  delete(key: string): boolean {
    const before = this.#size;
    this.#remove(this.#root, key);
    if (this.#root instanceof Branch && this.#root.children.length === 1)
      this.#root = this.#root.children[0]!;
    return this.#size < before;
  }

  /** Returns the number of keys in [from, end). */
  count(from: string, end: string): number {
    return from < end ? this.#rank(end) - this.#rank(from) : 0;
  }

  /**
   * Returns a cursor positioned before the first key in [from, end). Without `end`, it runs to the last key.
   */
  scan(from: string, end?: string): Cursor<V> {
    const leaf = this.#leafOf(from);
    return new Cursor(leaf, lowerBound(leaf.keys, from), end);
  }

  /**
   * Returns a cursor over the leaves that have keys in [from, end), for callers that process values in
   * batches.
   */
  scanLeaves(from: string, end: string): LeafCursor<V> {
    const leaf = this.#leafOf(from);
    return new LeafCursor(leaf, lowerBound(leaf.keys, from), end);
  }

  /** Verifies the tree's order, counts and balance. @throws AssertionError */
  checkInvariants(): void {
    const leaves: Leaf<V>[] = [];
    checkNode(this.#root, true, leaves);
    assert(this.#root.size === this.#size, "the root's size must equal the number of keys");
    let previous: string | undefined;
    for (const [i, leaf] of leaves.entries()) {
      assert(leaf.next === leaves[i + 1], 'leaves must be linked in order');
      assert(leaf.keys.length === leaf.values.length, 'a leaf must have one value per key');
      for (const key of leaf.keys) {
        assert(previous === undefined || previous < key, 'keys must be in ascending order');
        previous = key;
      }
    }
  }

  #leafOf(key: string): Leaf<V> {
    let node = this.#root;
    while (node instanceof Branch) node = node.children[upperBound(node.separators, key)]!;
    return node;
  }

  /** Returns the number of keys less than `key`. */
  #rank(key: string): number {
    let rank = 0;
    let node = this.#root;
    while (node instanceof Branch) {
      const at = upperBound(node.separators, key);
      for (let i = 0; i < at; i++) rank += node.children[i]!.size;
      node = node.children[at]!;
    }
    return rank + lowerBound(node.keys, key);
  }

  /** Inserts into the subtree of `node`. Returns the new right sibling if the node was split. */
  #insert(node: Node<V>, key: string, value: V): Node<V> | undefined {
    if (node instanceof Leaf) {
      node.note = undefined;
      const at = lowerBound(node.keys, key);
      if (node.keys[at] === key) {
        node.values[at] = value;
        return undefined;
      }
      node.keys.splice(at, 0, key);
      node.values.splice(at, 0, value);
      this.#size++;
    } else {
      const at = upperBound(node.separators, key);
      const before = this.#size;
      const right = this.#insert(node.children[at]!, key, value);
      node.size += this.#size - before;
      if (right === undefined) return undefined;
      node.separators.splice(at, 0, this.#splitKey);
      node.children.splice(at + 1, 0, right);
    }
    return node.fanout > fanoutMax ? this.#split(node) : undefined;
  }

  #remove(node: Node<V>, key: string): void {
    if (node instanceof Leaf) {
      const at = lowerBound(node.keys, key);
      if (node.keys[at] !== key) return;
      node.note = undefined;
      node.keys.splice(at, 1);
      node.values.splice(at, 1);
      this.#size--;
      return;
    }
    const at = upperBound(node.separators, key);
    const child = node.children[at]!;
    const before = this.#size;
    this.#remove(child, key);
    node.size += this.#size - before;
    if (child.fanout < fanoutMin) this.#merge(node, at === 0 ? 0 : at - 1);
  }

  /** Merges the children at `at` and `at + 1`, and splits the result evenly if it is too large. */
  #merge(parent: Branch<V>, at: number): void {
    const left = parent.children[at]!;
    const right = must(parent.children[at + 1], 'a branch must have at least two children');
    if (left instanceof Leaf && right instanceof Leaf) {
      left.keys.push(...right.keys);
      left.values.push(...right.values);
      left.next = right.next;
      left.note = undefined;
    } else if (left instanceof Branch && right instanceof Branch) {
      left.separators.push(parent.separators[at]!, ...right.separators);
      left.children.push(...right.children);
      left.size += right.size;
    }
    if (left.fanout > fanoutMax) {
      parent.children[at + 1] = this.#split(left);
      parent.separators[at] = this.#splitKey;
    } else {
      parent.children.splice(at + 1, 1);
      parent.separators.splice(at, 1);
    }
  }

  /** Moves the right half of `node` to a new node, and stores the separator in `#splitKey`. */
  #split(node: Node<V>): Node<V> {
    const middle = node.fanout >> 1;
    if (node instanceof Leaf) {
      const right = new Leaf<V>();
      right.keys = node.keys.splice(middle);
      right.values = node.values.splice(middle);
      right.next = node.next;
      node.next = right;
      this.#splitKey = right.keys[0]!;
      return right;
    }
    const right = new Branch<V>();
    right.children = node.children.splice(middle);
    right.separators = node.separators.splice(middle);
    this.#splitKey = must(node.separators.pop());
    for (const child of right.children) right.size += child.size;
    node.size -= right.size;
    return right;
  }
}

/** A position in an OrderedMap. It is valid until the map changes. */
export class Cursor<V> {
  #leaf: Leaf<V> | undefined;
  #at: number;
  readonly #end: string | undefined;
  #key = '';
  #value: V | undefined;

  constructor(leaf: Leaf<V>, at: number, end: string | undefined) {
    this.#leaf = leaf;
    this.#at = at;
    this.#end = end;
  }

  /** Advances to the next key. Returns false at the end. */
  next(): boolean {
    let leaf = this.#leaf;
    while (leaf !== undefined && this.#at >= leaf.keys.length) {
      leaf = leaf.next;
      this.#leaf = leaf;
      this.#at = 0;
    }
    if (leaf === undefined) return false;
    const key = leaf.keys[this.#at]!;
    if (this.#end !== undefined && key >= this.#end) {
      this.#leaf = undefined;
      return false;
    }
    this.#key = key;
    this.#value = leaf.values[this.#at];
    this.#at++;
    return true;
  }

  get key(): string {
    return this.#key;
  }

  /** The value at the key that `next` found. */
  get value(): V {
    return this.#value as V;
  }
}

/**
 * A cursor over the leaves of an OrderedMap, each of which holds consecutive entries. It is valid until the
 * map changes.
 */
export class LeafCursor<V> {
  #leaf: Leaf<V> | undefined;
  #following: Leaf<V> | undefined;
  readonly #end: string;
  /** `values[from..to)` are the entries of this leaf that are in the range. */
  from: number;
  to = 0;

  constructor(leaf: Leaf<V>, from: number, end: string) {
    this.#following = leaf;
    this.from = from;
    this.#end = end;
  }

  /** Advances to the next leaf that has an entry in the range. Returns false at the end. */
  next(): boolean {
    const end = this.#end;
    for (;;) {
      if (this.#leaf !== undefined) this.from = 0;
      const leaf = this.#following;
      this.#leaf = leaf;
      if (leaf === undefined) return false;
      this.#following = leaf.next;
      const { keys } = leaf;
      const { length } = keys;
      this.to = length;
      if (length > 0 && keys[length - 1]! >= end) {
        this.to = lowerBound(keys, end);
        this.#following = undefined;
      }
      if (this.to > this.from) return true;
    }
  }

  /** All values of the leaf, in key order. The caller must not modify the array. */
  get values(): readonly V[] {
    return must(this.#leaf).values;
  }

  /**
   * Data that the caller caches with the leaf. It is cleared whenever an entry of the leaf is added, removed
   * or updated.
   */
  get note(): unknown {
    return must(this.#leaf).note;
  }

  set note(note: unknown) {
    must(this.#leaf).note = note;
  }
}

/** Returns the index of the first key that is >= `key`. */
function lowerBound(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (keys[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the index of the first key that is > `key`. */
function upperBound(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (keys[middle]! <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Checks sizes and fanouts, collects the leaves, and returns the subtree's height. */
function checkNode<V>(node: Node<V>, isRoot: boolean, leaves: Leaf<V>[]): number {
  assert(node.fanout <= fanoutMax, 'a node must not exceed the maximum fanout');
  assert(isRoot || node.fanout >= fanoutMin, 'only the root may be below the minimum fanout');
  if (node instanceof Leaf) {
    leaves.push(node);
    return 0;
  }
  assert(
    node.separators.length === node.children.length - 1,
    'a branch must have one separator between adjacent children',
  );
  let size = 0;
  const heights = new Set<number>();
  for (const child of node.children) {
    heights.add(checkNode(child, false, leaves));
    size += child.size;
  }
  assert(size === node.size, "a branch's size must equal the number of its keys");
  assert(heights.size === 1, 'all leaves must be at the same depth');
  return 1 + [...heights][0]!;
}
