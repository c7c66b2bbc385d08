import { must } from '../base/assert.ts';
import type { Key } from './types.ts';

/** All items of one range. Equal ranges share a node, because many watchers watch few ranges. */
interface Node<T> {
  readonly from: Key;
  readonly end: Key;
  readonly items: Set<T>;
  left: Node<T> | undefined;
  right: Node<T> | undefined;
  height: number;
  /** The greatest end in this subtree. */
  endMax: Key;
}

/**
 * An interval tree: finds the items whose half-open key range contains a key. It is an AVL tree ordered by
 * range, so `add` and `delete` take O(log ranges), and so does `visit` for each range that it finds.
 */
export class RangeIndex<T> {
  #root: Node<T> | undefined;

  add(from: Key, end: Key, item: T): void {
    this.#root = insert(this.#root, from, end, item);
  }

  /** Deletes an item, which must have been added with this range. */
  delete(from: Key, end: Key, item: T): void {
    this.#root = remove(must(this.#root), from, end, item);
  }

  /** Reports whether any range contains `key`, in O(log ranges). */
  contains(key: Key): boolean {
    let node = this.#root;
    // If the left subtree ends after the key and has no match, all ranges to its right start after the key.
    while (node !== undefined && !(node.from <= key && key < node.end))
      node = node.left !== undefined && key < node.left.endMax ? node.left : node.right;
    return node !== undefined;
  }

  /**
   * Visits the items whose range contains `key`, ordered by range and then by insertion. `visit` must not add
   * or delete items.
   */
  visit(key: Key, visit: (item: T) => void): void {
    visitSubtree(this.#root, key, visit);
  }
}

function visitSubtree<T>(root: Node<T> | undefined, key: Key, visit: (item: T) => void): void {
  for (let node = root; node !== undefined && key < node.endMax; node = node.right) {
    visitSubtree(node.left, key, visit);
    if (node.from > key) return;
    if (key < node.end) for (const item of node.items) visit(item);
  }
}

function compare(from: Key, end: Key, node: Node<unknown>): number {
  if (from !== node.from) return from < node.from ? -1 : 1;
  return end === node.end ? 0 : end < node.end ? -1 : 1;
}

function insert<T>(node: Node<T> | undefined, from: Key, end: Key, item: T): Node<T> {
  if (node === undefined)
    return { from, end, items: new Set([item]), left: undefined, right: undefined, height: 1, endMax: end };
  const order = compare(from, end, node);
  if (order === 0) {
    node.items.add(item);
    return node;
  }
  if (order < 0) node.left = insert(node.left, from, end, item);
  else node.right = insert(node.right, from, end, item);
  return rebalance(node);
}

function remove<T>(node: Node<T>, from: Key, end: Key, item: T): Node<T> | undefined {
  const order = compare(from, end, node);
  if (order < 0) node.left = remove(must(node.left), from, end, item);
  else if (order > 0) node.right = remove(must(node.right), from, end, item);
  else {
    node.items.delete(item);
    return node.items.size > 0 ? node : joinChildren(node);
  }
  return rebalance(node);
}

/** Returns the subtree of `node` without `node` itself. */
function joinChildren<T>({ left, right }: Node<T>): Node<T> | undefined {
  if (left === undefined || right === undefined) return left ?? right;
  let successor = right;
  while (successor.left !== undefined) successor = successor.left;
  successor.right = removeFirst(right);
  successor.left = left;
  return rebalance(successor);
}

function removeFirst<T>(node: Node<T>): Node<T> | undefined {
  if (node.left === undefined) return node.right;
  node.left = removeFirst(node.left);
  return rebalance(node);
}

function rebalance<T>(node: Node<T>): Node<T> {
  const balance = balanceOf(node);
  if (balance > 1) {
    if (balanceOf(node.left!) < 0) node.left = rotateLeft(node.left!);
    return rotateRight(node);
  }
  if (balance < -1) {
    if (balanceOf(node.right!) > 0) node.right = rotateRight(node.right!);
    return rotateLeft(node);
  }
  return update(node);
}

function balanceOf({ left, right }: Node<unknown>): number {
  return (left?.height ?? 0) - (right?.height ?? 0);
}

function rotateLeft<T>(node: Node<T>): Node<T> {
  const top = node.right!;
  node.right = top.left;
  top.left = update(node);
  return update(top);
}

function rotateRight<T>(node: Node<T>): Node<T> {
  const top = node.left!;
  node.left = top.right;
  top.right = update(node);
  return update(top);
}

/** Recomputes the height and the greatest end of `node` from its children. */
function update<T>(node: Node<T>): Node<T> {
  const { left, right } = node;
  node.height = 1 + Math.max(left?.height ?? 0, right?.height ?? 0);
  let endMax = node.end;
  if (right !== undefined && right.endMax > endMax) endMax = right.endMax;
  if (left !== undefined && left.endMax > endMax) endMax = left.endMax;
  node.endMax = endMax;
  return node;
}
