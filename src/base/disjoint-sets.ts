/** A union-find structure. Every item starts in a set of its own. */
export class DisjointSets<T> {
  readonly #parent = new Map<T, T>();

  /** Returns the item that represents the set. */
  find(item: T): T {
    let root = item;
    for (let up = this.#parent.get(root); up !== undefined && up !== root; up = this.#parent.get(root))
      root = up;
    this.#parent.set(item, root);
    return root;
  }

  join(a: T, b: T): void {
    this.#parent.set(this.find(b), this.find(a));
  }
}
