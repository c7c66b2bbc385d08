/** The number of successors cached per list. Callers rarely append many different items to one list. */
const successorsMax = 4;

/**
 * An immutable list with structural sharing. Appending the same item to the same list returns the same
 * instance. A hundred watchers that receive the same events in the same order therefore share one list, at
 * the cost of one comparison per append.
 */
export class SharedList<T> {
  readonly length: number;
  readonly #before: SharedList<T> | undefined;
  readonly #item: T | undefined;
  #successors: SharedList<T>[] | undefined;
  #items: readonly T[] | undefined;

  /** Creates an empty list, or the list `before` followed by `item`. */
  constructor(before?: SharedList<T>, item?: T) {
    this.#before = before;
    this.#item = item;
    this.length = before === undefined ? 0 : before.length + 1;
  }

  append(item: T): SharedList<T> {
    const successors = (this.#successors ??= []);
    for (let i = 0; i < successors.length; i++) {
      if (successors[i]!.#item === item) return successors[i]!;
    }
    const list = new SharedList(this, item);
    if (successors.length === successorsMax) successors.shift();
    successors.push(list);
    return list;
  }

  /** The last item. The list must not be empty. */
  get last(): T {
    return this.#item as T;
  }

  /** The list to which the last item was appended. The list must not be empty. */
  get withoutLast(): SharedList<T> {
    return this.#before!;
  }

  /** The items as an array, which all holders of this list share. */
  get items(): readonly T[] {
    this.#items ??= this.#collect();
    return this.#items;
  }

  #collect(): readonly T[] {
    if (this.#before === undefined) return [];
    const items: T[] = [this.#item as T];
    for (let list = this.#before; list.#before !== undefined; list = list.#before)
      items.push(list.#item as T);
    return items.toReversed();
  }

  /** Drops the cached successors, so that later appends create new lists. */
  clearSuccessors(): void {
    this.#successors = undefined;
  }
}
