import { assert } from './assert.ts';

/**
 * Allocates small byte arrays from large buffers, because an ArrayBuffer per short-lived array costs more
 * than its contents. A slab stays in memory as long as any of its arrays, so copy (`slice`) data that will be
 * long-lived.
 */
export class Slab {
  readonly #slabBytes: number;
  #slab = new ArrayBuffer(0);
  #length = 0;
  #used = 0;

  constructor(slabBytes = 64 * 1024) {
    assert(slabBytes > 0, 'slabBytes must be positive');
    this.#slabBytes = slabBytes;
  }

  /** Returns a zero-filled array of `length` bytes. */
  take(length: number): Uint8Array {
    // Allocate large arrays separately, because they would waste much of a slab.
    if (length > this.#slabBytes / 4) return new Uint8Array(length);
    if (this.#used + length > this.#length) {
      this.#slab = new ArrayBuffer(this.#slabBytes);
      this.#length = this.#slabBytes;
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += length;
    return new Uint8Array(this.#slab, start, length);
  }
}
