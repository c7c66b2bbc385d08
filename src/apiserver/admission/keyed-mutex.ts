/** A FIFO mutex for each name. */
export class Turns {
  /** For each name, the promise that resolves when its last waiter unlocks. */
  readonly #last = new Map<string, Promise<void>>();

  /** Acquires the lock for `name`. The caller must call the returned function exactly once to release it. */
  async take(name: string): Promise<() => void> {
    const before = this.#last.get(name);
    let end!: () => void;
    const turn = new Promise<void>((resolve) => (end = resolve));
    this.#last.set(name, turn);
    await before;
    return () => {
      if (this.#last.get(name) === turn) this.#last.delete(name);
      end();
    };
  }
}
