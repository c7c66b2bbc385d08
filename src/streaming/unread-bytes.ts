import { emptyBytes } from '../base/bytes.ts';

/** What has come of frames that are not whole yet. A long frame in many small pieces is copied a few times, not once for each. */
export class UnreadBytes {
  #unread = emptyBytes;
  /** Free, and right behind them. */
  #roomBytes = 0;

  /** They are never written over: parts of them may be handed on. */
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

  /** The first `count` of them, which are read by that. */
  take(count: number): Uint8Array {
    const taken = this.#unread.subarray(0, count);
    this.#unread = count < this.#unread.length ? this.#unread.subarray(count) : emptyBytes;
    return taken;
  }
}
