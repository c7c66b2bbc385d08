/** A FIFO mutex for each name. */
export class KeyedMutex {
  /** For each name, the promise that resolves when its last waiter unlocks. */
  readonly #last = new Map<string, Promise<void>>();

  /** Acquires the lock for `name`. The caller must call the returned function exactly once to release it. */
  async lock(name: string): Promise<() => void> {
    const before = this.#last.get(name);
    let end!: () => void;
    const unlocked = new Promise<void>((resolve) => (end = resolve));
    this.#last.set(name, unlocked);
    await before;
    return () => {
      if (this.#last.get(name) === unlocked) this.#last.delete(name);
      end();
    };
  }
}
