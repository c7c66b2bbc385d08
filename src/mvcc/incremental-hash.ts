import type { KeyHistory } from './key-index.ts';
import { allKeys, type Keyspace } from './keyspace.ts';
import { finish, unlimited } from './slices.ts';
import { addDigest, digestOf, removeDigest } from './state-hash.ts';

/**
 * Maintains the sum behind the state hash (state-hash.ts). Only the simulator and tests use it, so it starts
 * at the first request for the current sum, and a real member never pays for it.
 */
export class IncrementalHash {
  readonly #keyspace: Keyspace;
  /** The sum of the digests of the newest records in the index. Undefined until it is first needed. */
  #sum: number | undefined;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  get isMaintained(): boolean {
    return this.#sum !== undefined;
  }

  /** Accounts for a change to a key. `record` is undefined for a delete. */
  changed(history: KeyHistory, record: Uint8Array | undefined): void {
    if (this.#sum === undefined) return;
    const digest = record === undefined ? 0 : digestOf(record);
    this.#sum = addDigest(removeDigest(this.#sum, history.digest), digest);
    history.digest = digest;
  }

  /** Returns the sum at revision `main`. For the newest revision it takes O(1) after the first call. */
  sumAt(main: number): number {
    if (!this.#keyspace.isNewest(main)) return this.recompute(main);
    this.#sum ??= this.#add(main, (history, digest) => (history.digest = digest));
    return this.#sum;
  }

  /** Computes the sum at revision `main` from the backend. */
  recompute(main: number): number {
    return this.#add(main, () => {});
  }

  #add(main: number, visit: (history: KeyHistory, digest: number) => void): number {
    let sum = 0;
    finish(
      this.#keyspace.scan(allKeys, main, unlimited, (history, at) => {
        const digest = digestOf(this.#keyspace.stored(history, at));
        visit(history, digest);
        sum = addDigest(sum, digest);
      }),
    );
    return sum;
  }
}
