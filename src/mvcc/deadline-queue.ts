/** An item's place in a DeadlineQueue. */
export interface Deadline {
  /** Change it only with `DeadlineQueue.move`. */
  atMillis: number;
  /** Breaks ties. */
  readonly id: bigint;
  /** The position in the heap, or -1. Only the queue sets it. */
  position: number;
}

/** A binary min-heap of deadlines, in which any of them can be moved or removed in O(log n). */
export class DeadlineQueue<T extends Deadline> {
  readonly #items: T[] = [];

  add(item: T): void {
    this.#items.push(item);
    this.#place(item, this.#items.length - 1);
  }

  move(item: T, atMillis: number): void {
    item.atMillis = atMillis;
    this.#place(item, item.position);
  }

  /** Removes an item, if it is in the queue. */
  remove(item: T): void {
    if (item.position < 0) return;
    const last = this.#items.pop()!;
    if (last !== item) this.#place(last, item.position);
    item.position = -1;
  }

  /** Returns the earliest `countMax` items that are due at `nowMillis`, in order. They stay in the queue. */
  due(nowMillis: number, countMax: number): T[] {
    const due: T[] = [];
    for (let first = this.#items[0]; first !== undefined; first = this.#items[0]) {
      if (due.length >= countMax || first.atMillis > nowMillis) break;
      this.remove(first);
      due.push(first);
    }
    for (const item of due) this.add(item);
    return due;
  }

  /** Stores `item` at the vacant position `start`, or as far above or below it as the order requires. */
  #place(item: T, start: number): void {
    const items = this.#items;
    let at = start;
    for (let parent = (at - 1) >> 1; at > 0 && isEarlier(item, items[parent]!); parent = (at - 1) >> 1) {
      this.#store(items[parent]!, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && isEarlier(items[child + 1]!, items[child]!)) child++;
      if (!isEarlier(items[child]!, item)) break;
      this.#store(items[child]!, at);
      at = child;
    }
    this.#store(item, at);
  }

  #store(item: T, at: number): void {
    this.#items[at] = item;
    item.position = at;
  }
}

function isEarlier(a: Deadline, b: Deadline): boolean {
  return a.atMillis !== b.atMillis ? a.atMillis < b.atMillis : a.id < b.id;
}
