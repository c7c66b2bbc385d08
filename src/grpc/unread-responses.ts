import { defineLimit } from '../base/limits.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';

/** The most memory that a server holds for all streams whose clients have stopped reading. */
const unreadBytesMax = defineLimit('grpc.unread-bytes', 256 * 1024 * 1024, [262_144, 1_048_576]);
/** A client has stopped reading a stream if it has read less than `progressBytes` in this time. */
export const stalledMillis = 2000;
const progressBytes = 16_384;
const checkMillis = 250;
/** The memory of a queued message, and of each of its pieces, beyond their contents. */
const messageOverheadBytes = 256;
const pieceOverheadBytes = 128;
/** A piece up to this size may be a view of a slab, whose other contents have nothing to do with it. */
const slabPieceBytesMax = 16_384;
/** A piece up to this size is not worth sharing. */
const tinyPieceBytesMax = 64;

/** The bytes that a stream may queue before it signals backpressure. */
export const queueBytesMaxDefault = defineLimit('grpc.stream-queue-bytes', 1_048_576, [64, 8192]);
/** The same while many bytes are unread. It is not 0, so that one large response pauses no unrelated watch. */
const crowdedQueueBytesMax = defineLimit('grpc.crowded-queue-bytes', 65_536, [16, 64]);

/** A response stream with a queue. */
export interface ResponseQueue {
  /** A count of bytes that changes while the client reads the stream, or other streams that are ahead of it. */
  readonly progress: number;
  /** Ends the stream with an error and drops its queue. */
  evict(): void;
}

interface Account {
  /** The bytes that are not in `buffers`. */
  ownBytes: number;
  /** The buffers that other queues may hold too, with the number of pieces that refer to each. */
  readonly buffers: Map<ArrayBufferLike, number>;
  progress: number;
  idleMillis: number;
}

interface Waiter {
  readonly mustWait: () => boolean;
  readonly run: () => void;
}

/**
 * Accounts for the responses of one server that are queued because clients have not read them yet. A buffer
 * that many streams share, such as the events of one put, counts once.
 *
 * - Above a quarter of the limit, a stream signals backpressure at a shorter queue.
 * - Above the limit, calls are congested (`ServerCall.isCongested`), which delays their reads.
 * - While the streams whose clients have stopped reading hold more than the limit, the largest is evicted. A
 *   client that reads is never evicted.
 */
export class UnreadResponses {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #bytesMax: number;
  readonly #accounts = new Map<ResponseQueue, Account>();
  readonly #buffers = new Map<ArrayBufferLike, number>();
  #bytes = 0;
  #waiters: Waiter[] = [];
  #checkTimer: Timer | undefined;
  #isWakeScheduled = false;

  constructor(
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
    bytesMax = unreadBytesMax.value,
  ) {
    this.#clock = clock;
    this.#logger = logger;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether all queues together exceed the limit. */
  get isFull(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** The bytes that a stream may queue now. */
  get queueBytesMax(): number {
    return this.#isCrowded ? crowdedQueueBytesMax.value : queueBytesMaxDefault.value;
  }

  get #isCrowded(): boolean {
    return this.#bytes > this.#bytesMax / 4;
  }

  /** Accounts for a queued message. Returns the pieces to keep in its place, and to pass to `release`. */
  hold(queue: ResponseQueue, message: readonly Uint8Array[], length: number): readonly Uint8Array[] {
    // A small message would keep whole slabs in memory.
    const pieces = length <= 4 * slabPieceBytesMax ? message.map(withoutSlab) : message;
    const account = this.#accounts.getOrInsertComputed(queue, () => ({
      ownBytes: 0,
      buffers: new Map(),
      progress: queue.progress,
      idleMillis: 0,
    }));
    this.#count(account, pieces, 1);
    this.#scheduleCheck();
    return pieces;
  }

  /** Releases a message that has been sent or dropped. */
  release(queue: ResponseQueue, pieces: readonly Uint8Array[]): void {
    const account = this.#accounts.get(queue)!;
    this.#count(account, pieces, -1);
    if (account.ownBytes === 0) this.#accounts.delete(queue);
    if (this.#waiters.length === 0 || this.#isWakeScheduled) return;
    this.#isWakeScheduled = true;
    this.#clock.setTimer(0, () => this.#wake());
  }

  /** Calls `run` once a message has been released and `mustWait` returns false. */
  wait(mustWait: () => boolean, run: () => void): void {
    this.#waiters.push({ mustWait, run });
  }

  /** The newest call goes first, so that it does not wait for all those that its client has abandoned. */
  #wake(): void {
    this.#isWakeScheduled = false;
    const waiters = this.#waiters;
    this.#waiters = [];
    const kept = waiters.toReversed().filter(({ mustWait, run }) => {
      if (mustWait()) return true;
      run();
      return false;
    });
    this.#waiters = [...kept.toReversed(), ...this.#waiters];
  }

  #count(account: Account, pieces: readonly Uint8Array[], sign: 1 | -1): void {
    let ownBytes = messageOverheadBytes + pieces.length * pieceOverheadBytes;
    for (const piece of pieces) {
      if (piece.length <= tinyPieceBytesMax || isInSlab(piece)) {
        ownBytes += piece.length;
        continue;
      }
      addReference(account.buffers, piece.buffer, sign);
      if (addReference(this.#buffers, piece.buffer, sign)) this.#bytes += sign * piece.buffer.byteLength;
    }
    account.ownBytes += sign * ownBytes;
    this.#bytes += sign * ownBytes;
  }

  #scheduleCheck(): void {
    if (this.#checkTimer !== undefined || !this.#isCrowded) return;
    this.#checkTimer = this.#clock.setTimer(checkMillis, () => {
      this.#checkTimer = undefined;
      this.#check();
      this.#scheduleCheck();
    });
  }

  /** Counts checks instead of reading the clock, so that a stall of this process is not blamed on clients. */
  #check(): void {
    const stalled: (readonly [ResponseQueue, Account])[] = [];
    for (const [queue, account] of this.#accounts) {
      if (Math.abs(queue.progress - account.progress) >= progressBytes) {
        account.progress = queue.progress;
        account.idleMillis = 0;
      } else if ((account.idleMillis += checkMillis) >= stalledMillis) stalled.push([queue, account]);
    }
    if (this.isFull) this.#evictLargest(stalled);
  }

  #evictLargest(stalled: readonly (readonly [ResponseQueue, Account])[]): void {
    const references = new Map<ArrayBufferLike, number>();
    /** Adds or removes an account, and returns by how many bytes that changes the stalled total. */
    const count = ({ ownBytes, buffers }: Account, sign: 1 | -1): number => {
      let bytes = ownBytes;
      for (const buffer of buffers.keys())
        if (addReference(references, buffer, sign)) bytes += buffer.byteLength;
      return sign * bytes;
    };
    let stalledBytes = stalled.reduce((sum, [, account]) => sum + count(account, 1), 0);
    if (stalledBytes <= this.#bytesMax) return;
    const bySize = stalled
      .map(([queue, account]) => ({ queue, account, bytes: bytesOf(account) }))
      .toSorted((a, b) => b.bytes - a.bytes);
    let streams = 0;
    for (const { queue, account } of bySize) {
      if (stalledBytes <= this.#bytesMax) break;
      stalledBytes += count(account, -1);
      streams++;
      queue.evict();
    }
    this.#logger.warn('reset streams whose clients do not read', { streams, bytesMax: this.#bytesMax });
  }
}

function bytesOf({ ownBytes, buffers }: Account): number {
  let bytes = ownBytes;
  for (const buffer of buffers.keys()) bytes += buffer.byteLength;
  return bytes;
}

/** Adds or removes a reference. Reports whether it was the first or the last. */
function addReference(
  references: Map<ArrayBufferLike, number>,
  buffer: ArrayBufferLike,
  sign: 1 | -1,
): boolean {
  const before = references.get(buffer) ?? 0;
  if (before + sign === 0) references.delete(buffer);
  else references.set(buffer, before + sign);
  return before === 0 || before + sign === 0;
}

function isInSlab(piece: Uint8Array): boolean {
  return piece.length <= slabPieceBytesMax && piece.length < piece.buffer.byteLength;
}

function withoutSlab(piece: Uint8Array): Uint8Array {
  return piece.length <= tinyPieceBytesMax || isInSlab(piece) ? piece.slice() : piece;
}
