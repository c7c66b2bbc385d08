import { emptyBytes } from '../base/bytes.ts';

/**
 * Buffers incomplete frames. The buffer grows geometrically, so a long frame that arrives in many small
 * pieces is copied only a few times.
 */
export class UnreadBytes {
  #unread = emptyBytes;
  /** The spare capacity after the unread bytes. */
  #roomBytes = 0;

  /** The unread bytes. They are never overwritten, so callers may retain subarrays. */
  get bytes(): Uint8Array {
    return this.#unread;
  }

  add(piece: Uint8Array): void {
    const before = this.#unread;
    if (before.length === 0) {
      [this.#unread, this.#roomBytes] = [piece, 0];
      return;
    }
    const length = before.length + piece.length;
    if (piece.length <= this.#roomBytes) {
      this.#unread = new Uint8Array(before.buffer, before.byteOffset, length);
      this.#roomBytes -= piece.length;
    } else {
      this.#roomBytes = before.length;
      this.#unread = new Uint8Array(length + this.#roomBytes).subarray(0, length);
      this.#unread.set(before);
    }
    this.#unread.set(piece, before.length);
  }

  /** Consumes and returns the first `count` bytes. */
  take(count: number): Uint8Array {
    const taken = this.#unread.subarray(0, count);
    this.#unread = count < this.#unread.length ? this.#unread.subarray(count) : emptyBytes;
    return taken;
  }
}
