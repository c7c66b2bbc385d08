/** A first-in, first-out queue in a growable ring buffer. */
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
      this.#ring = Array.from({ length: 2 * this.#size }, (_, place) => this.at(place));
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
  at(place: number): T | undefined {
    return place < this.#size ? this.#ring[this.#slot(place)] : undefined;
  }

  *[Symbol.iterator](): IterableIterator<T> {
    for (let place = 0; place < this.#size; place++) yield this.at(place)!;
  }

  clear(): void {
    this.#ring.fill(undefined);
    this.#size = 0;
  }

  #slot(place: number): number {
    return (this.#head + place) & (this.#ring.length - 1);
  }
}
