/** A semaphore that runs at most `count` tasks concurrently. Waiting tasks start in FIFO order. */
export class Semaphore {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(count: number) {
    this.#free = count;
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      // Hand the slot directly to the next waiter, so that a newcomer cannot take it.
      if (next === undefined) this.#free++;
      else next();
    }
  }
}
