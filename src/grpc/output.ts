import { frameHeaderBytes, writeFrameHeader } from './frame.ts';

/** The size of a small slab, which fits most flushes. */
const slabBytes = 65_536;
/** The size of a large slab, which lets a page of a list be sent in one write. */
const largeSlabBytes = 262_144;
/**
 * Maximum number of pooled slabs per size, enough for typical concurrent use. Extra slabs are garbage
 * collected.
 */
const idleSlabsMax = 16;

/** A LIFO pool of equally sized slabs for all connections. Recently used slabs are still in the CPU cache. */
class SlabPool {
  readonly #bytes: number;
  readonly #idle: Uint8Array[] = [];

  constructor(bytes: number) {
    this.#bytes = bytes;
  }

  /** Returns a slab with arbitrary contents. */
  take(): Uint8Array {
    return this.#idle.pop() ?? new Uint8Array(this.#bytes);
  }

  /** Returns a slab to the pool. Nothing may still be reading it. */
  release(slab: Uint8Array): void {
    if (this.#idle.length < idleSlabsMax) this.#idle.push(slab);
  }
}

const slabs = new SlabPool(slabBytes);
const largeSlabs = new SlabPool(largeSlabBytes);
const noSlab = new Uint8Array(0);

/** The destination of an Output. */
export interface OutputSink {
  /** Writes bytes. It must not re-enter the Output. */
  write(bytes: Uint8Array): void;
  /** Whether the sink has finished with all written bytes, so that their slabs may be reused. */
  readonly isWrittenOut: boolean;
}

/**
 * A write buffer that copies frames into slabs, so that all frames of one event loop iteration are sent in
 * one write. Flushed bytes are not overwritten until the sink has finished with them, because the socket may
 * still hold them.
 */
export class Output {
  readonly #sink: OutputSink;
  #slab: Uint8Array = noSlab;
  #start = 0;
  #end = 0;
  #full: Uint8Array[] = [];
  #fullBytes = 0;
  /** Slabs that the sink may still be reading. TLS holds every write until the next event loop iteration. */
  readonly #lent: Uint8Array[] = [];

  constructor(sink: OutputSink) {
    this.#sink = sink;
  }

  get length(): number {
    return this.#fullBytes + this.#end - this.#start;
  }

  /**
   * Hints that `count` bytes will follow, and switches to a large slab if they do not fit into a small one.
   */
  expect(count: number): void {
    if (count > slabBytes && this.#slab.length < largeSlabBytes) this.#next(largeSlabs);
  }

  /** Writes a frame header. The caller must write the payload next. */
  frameHeader(length: number, type: number, flags: number, streamId: number): void {
    this.#reserve(frameHeaderBytes);
    writeFrameHeader(this.#slab, this.#end, length, type, flags, streamId);
    this.#end += frameHeaderBytes;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#slab[this.#end++] = value;
  }

  uint32(value: number): void {
    this.#reserve(4);
    const slab = this.#slab;
    slab[this.#end++] = value >>> 24;
    slab[this.#end++] = value >>> 16;
    slab[this.#end++] = value >>> 8;
    slab[this.#end++] = value;
  }

  bytes(source: Uint8Array): void {
    const { length } = source;
    if (length > this.#slab.length - this.#end) {
      this.#spread(source, 0, length);
      return;
    }
    // For a few dozen bytes, a loop is faster than `set`.
    if (length < 48) {
      const slab = this.#slab;
      let at = this.#end;
      for (let i = 0; i < length; i++) slab[at++] = source[i]!;
    } else {
      this.#slab.set(source, this.#end);
    }
    this.#end += length;
  }

  range(source: Uint8Array, start: number, end: number): void {
    if (start === 0 && end === source.length) this.bytes(source);
    else this.#spread(source, start, end);
  }

  /** Passes all buffered bytes to the sink, in order. */
  flush(): void {
    const full = this.#full;
    const slab = this.#slab;
    const last = this.#end > this.#start ? slab.subarray(this.#start, this.#end) : noSlab;
    this.#start = this.#end;
    if (full.length > 0) {
      this.#full = [];
      this.#fullBytes = 0;
      for (const part of full) this.#sink.write(part);
    }
    if (last.length > 0) this.#sink.write(last);
    for (const { buffer } of full) this.#lend(new Uint8Array(buffer));
    // Keep using the rest of a small slab, but release a large one, which is too much for an idle connection
    // to hold.
    if (this.#sink.isWrittenOut || slab.length > slabBytes) {
      this.#lend(slab);
      this.#slab = noSlab;
      this.#start = 0;
      this.#end = 0;
    }
    this.reclaim();
  }

  /** Returns the slabs that the sink has finished with to the pool. Call it when the sink has drained. */
  reclaim(): void {
    if (this.#lent.length === 0 || !this.#sink.isWrittenOut) return;
    for (const slab of this.#lent) returnToPool(slab);
    this.#lent.length = 0;
  }

  #lend(slab: Uint8Array): void {
    if (slab.length > 0 && this.#lent.length < idleSlabsMax) this.#lent.push(slab);
  }

  #spread(source: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end;) {
      this.#reserve(1);
      const count = Math.min(end - at, this.#slab.length - this.#end);
      this.#slab.set(source.subarray(at, at + count), this.#end);
      this.#end += count;
      at += count;
    }
  }

  #reserve(count: number): void {
    if (this.#slab.length - this.#end < count) this.#next(this.length > slabBytes / 2 ? largeSlabs : slabs);
  }

  /**
   * Switches to a new slab. Pending bytes in a small slab are copied over, because a second write would cost
   * more, and Node would copy both anyway.
   */
  #next(pool: SlabPool): void {
    const before = this.#slab;
    const waiting = before.subarray(this.#start, this.#end);
    this.reclaim();
    this.#slab = pool.take();
    this.#start = 0;
    this.#end = 0;
    if (before.length < largeSlabBytes) {
      this.#slab.set(waiting);
      this.#end = waiting.length;
      this.#lend(before);
    } else {
      this.#full.push(waiting);
      this.#fullBytes += waiting.length;
    }
  }
}

function returnToPool(slab: Uint8Array): void {
  if (slab.length === slabBytes) slabs.release(slab);
  else if (slab.length === largeSlabBytes) largeSlabs.release(slab);
}
