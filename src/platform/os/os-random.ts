import { randomBytes, randomFillSync, randomInt } from 'node:crypto';

import { assert } from '../../base/assert.ts';

import type { Random } from '../random.ts';

const poolBytes = 4096;

/** Cryptographically secure random numbers from the operating system, suitable for tokens and keys. */
export class OsRandom implements Random {
  /** Random bytes are fetched in bulk, because a small request costs as much as filling the pool. */
  readonly #pool = new Uint8Array(poolBytes);
  #used = poolBytes;

  integer(bound: number): number {
    assert(Number.isInteger(bound) && bound >= 1 && bound <= 2 ** 32, () => `invalid bound: ${bound}`);
    return randomInt(bound);
  }

  float(): number {
    // Use 53 bits, so that all doubles of the form k / 2^53 are equally likely.
    const bits = new DataView(this.bytes(8).buffer).getBigUint64(0) >> 11n;
    return Number(bits) / 2 ** 53;
  }

  bytes(length: number): Uint8Array<ArrayBuffer> {
    if (length > poolBytes / 16) return new Uint8Array(randomBytes(length));
    if (this.#used + length > poolBytes) {
      randomFillSync(this.#pool);
      this.#used = 0;
    }
    const bytes = this.#pool.slice(this.#used, this.#used + length);
    // Erase the returned bytes from the pool, because they may become a key.
    this.#pool.fill(0, this.#used, this.#used + length);
    this.#used += length;
    return bytes;
  }
}
