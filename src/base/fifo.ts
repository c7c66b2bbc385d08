/** A first-in, first-out queue in a growable ring buffer. `Array.shift` moves all elements from about 16,000 on. */
export class Fifo<T> {
  /** The length is always a power of two. */
  #ring: (T | undefined)[] = [undefined, undefined];
  #head = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  push(item: T): void {
    if (this.#size === this.#ring.length) {
      this.#ring = Array.from({ length: 2 * this.#size }, (_, index) => this.at(index));
      this.#head = 0;
    }
    this.#ring[this.#slot(this.#size++)] = item;
  }

  shift(): T | undefined {
    if (this.#size === 0) return undefined;
    const item = this.#ring[this.#head];
    this.#ring[this.#head] = undefined;
    this.#head = this.#slot(1);
    this.#size--;
    return item;
  }

  peek(): T | undefined {
    return this.#ring[this.#head];
  }

  /** Returns the item at the given index, counted from the head. */
  at(index: number): T | undefined {
    return index < this.#size ? this.#ring[this.#slot(index)] : undefined;
  }

  *[Symbol.iterator](): IterableIterator<T> {
    for (let index = 0; index < this.#size; index++) yield this.at(index)!;
  }

  clear(): void {
    this.#ring.fill(undefined);
    this.#size = 0;
  }

  #slot(index: number): number {
    return (this.#head + index) & (this.#ring.length - 1);
  }
}
