import { defineLimit } from '../../base/limits.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { BodyContents, MemoryHolder } from '../requests/held-memory.ts';
import { concatFrames } from '../serialization/shared-presentation.ts';
import { chunkBytesMax, type Backlog } from './backlog.ts';
import type { SeenEvent } from './cache-event.ts';
import type { Rounds } from './rounds.ts';

/**
 * The number of events that a client may fall behind. Beyond it the watch ends, and the client resumes or
 * relists.
 */
export const watcherQueueMax = defineLimit('apiserver.watcher-queue-events', 1_000, [2, 32]);
/** The same limit for the stored size of the events' objects. */
export const watcherQueueBytesMax = defineLimit(
  'apiserver.watcher-queue-bytes',
  16 * 1024 * 1024,
  [4096, 65_536],
);

const bookmarkIntervalMillis = defineLimit('apiserver.bookmark-millis', 60_000, [2000, 15_000]);
/** The last bookmark goes out this long before the deadline, so that the client resumes close to the end. */
const lastBookmarkLeadMillis = 2_000;

/** The size of the backlog that is examined in one event loop iteration. */
const backlogSliceBytes = defineLimit('apiserver.backlog-slice-bytes', 1024 * 1024, [1, 8192]);

export interface WatcherOptions {
  readonly clock: Clock;
  readonly rounds: Rounds;
  /** Encodes an event for this client. It is called when the client reads the event. */
  readonly frameOf: (event: SeenEvent) => Uint8Array;
  readonly timeoutMillis: number;
  /** Returns a bookmark for the current revision. Unset if the client does not want bookmarks. */
  readonly bookmark?: () => Uint8Array | undefined;
  /** Called once when the watch ends, for any reason. */
  readonly closed: () => void;
}

/**
 * One client's watch: a bounded queue between the watch cache, which never blocks, and a response body that
 * the client reads at its own pace. Events that are queued when the watch ends are still delivered.
 */
export class Watcher implements AsyncIterable<Uint8Array>, BodyContents {
  readonly #options: WatcherOptions;
  #backlog: Backlog | undefined;
  #sliceBytes = 0;
  /** Holds events and frames that are already encoded. */
  #queue: (SeenEvent | Uint8Array)[] = [];
  #queueBytes = 0;
  #holder: MemoryHolder | undefined;
  /** The number of items at the front of the queue that `#holder` accounts for. */
  #heldCount = 0;
  /** Whether the last chunk left events in the queue. They do not wait for another round. */
  #hasRest = false;
  /** Set while the client waits for a chunk. */
  #reader: PromiseWithResolvers<IteratorResult<Uint8Array>> | undefined;
  #ended = false;
  /** What a bookmark timer threw. The reader gets it, because a timer has no caller that could contain it. */
  #failure: { readonly error: unknown } | undefined;
  #timers: Timer[] = [];

  constructor(options: WatcherOptions, backlog: Backlog | undefined) {
    this.#options = options;
    this.#backlog = backlog;
    const { clock, timeoutMillis } = options;
    this.#timers.push(clock.setTimer(timeoutMillis, () => this.end()));
    if (options.bookmark !== undefined) {
      this.#scheduleBookmarks(options.bookmark);
      const last = timeoutMillis - lastBookmarkLeadMillis;
      if (last > 0) this.#timers.push(clock.setTimer(last, () => this.#pushBookmark(options.bookmark)));
    }
  }

  /** Queues an event or a frame. Ends the watch if the client is too far behind. */
  push(next: SeenEvent | Uint8Array): void {
    if (this.#ended) return;
    if (this.#queue.length >= watcherQueueMax.value || this.#queueBytes >= watcherQueueBytesMax.value) {
      // Deliver a revision entirely or not at all, because the client resumes after the last revision that it
      // saw. An expiring lease deletes many objects in one revision.
      this.#queue = this.#queue.filter((queued) => !areOfOneRevision(queued, next));
      this.end();
      return;
    }
    this.#queue.push(next);
    this.#queueBytes += next.byteLength;
    // A waiting client gets the event in the next round, so only one that is behind is charged for it.
    if (this.#reader === undefined) this.#holdQueue();
    else if (this.#queue.length === 1) this.#joinRound();
  }

  chargeTo(holder: MemoryHolder): void {
    this.#holder = holder;
    this.#backlog?.chargeTo(holder);
    this.#holdQueue();
  }

  discard(): void {
    this.#queue = [];
    this.#backlog = undefined;
    this.end();
  }

  /** Ends the stream after what is queued, and after `lastFrame` if there is one. Idempotent. */
  end(lastFrame?: Uint8Array): void {
    if (this.#ended) return;
    if (lastFrame !== undefined) this.#queue.push(lastFrame);
    this.#ended = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers = [];
    this.#options.closed();
    this.#serveReader();
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    // Not a generator: `return` must run even if the body was never read.
    return {
      next: () => this.#next(),
      return: () => {
        this.discard();
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }

  async #next(): Promise<IteratorResult<Uint8Array>> {
    while (this.#backlog?.isEmpty === false) {
      if (this.#sliceBytes >= backlogSliceBytes.value) {
        this.#sliceBytes = 0;
        await this.#options.clock.sleep(0);
        continue;
      }
      const { frames, examinedBytes } = this.#backlog.take();
      this.#sliceBytes += examinedBytes;
      if (frames.length > 0) return { done: false, value: concatFrames(frames) };
    }
    if (this.#ended || this.#hasRest) return this.#takeChunk();
    this.#reader = Promise.withResolvers();
    if (this.#queue.length > 0) this.#joinRound();
    return await this.#reader.promise;
  }

  #takeChunk(): IteratorResult<Uint8Array> {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#queue.length === 0) return { done: true, value: undefined };
    const { frameOf, rounds } = this.#options;
    const frames: Uint8Array[] = [];
    let bytes = 0;
    for (const next of this.#queue) {
      if (frames.length < this.#heldCount) this.#holder?.release(next);
      frames.push(next instanceof Uint8Array ? next : frameOf(next));
      if ((bytes += next.byteLength) >= chunkBytesMax.value) break;
    }
    this.#queue = this.#queue.slice(frames.length);
    this.#queueBytes -= bytes;
    this.#heldCount = Math.max(0, this.#heldCount - frames.length);
    this.#hasRest = this.#queue.length > 0;
    this.#holdQueue();
    return { done: false, value: rounds.joinFrames(frames) };
  }

  #holdQueue(): void {
    if (this.#holder === undefined) return;
    while (this.#heldCount < this.#queue.length) this.#holder.hold(this.#queue[this.#heldCount++]!);
  }

  #joinRound(): void {
    this.#options.rounds.join(() => this.#serveReader());
  }

  /** Passes the next chunk to a waiting client. Returns the size of the events that it can now read. */
  #serveReader(): number {
    const reader = this.#reader;
    const bytes = this.#queueBytes;
    this.#reader = undefined;
    try {
      reader?.resolve(this.#takeChunk());
    } catch (error) {
      reader?.reject(error);
    }
    return bytes;
  }

  #scheduleBookmarks(bookmark: () => Uint8Array | undefined): void {
    const timer = this.#options.clock.setTimer(bookmarkIntervalMillis.value, () => {
      this.#timers = this.#timers.filter((one) => one !== timer);
      this.#pushBookmark(bookmark);
      if (!this.#ended) this.#scheduleBookmarks(bookmark);
    });
    this.#timers.push(timer);
  }

  #pushBookmark(bookmark: (() => Uint8Array | undefined) | undefined): void {
    try {
      const frame = bookmark?.();
      if (frame !== undefined) this.push(frame);
    } catch (error) {
      this.#failure = { error };
      this.end();
    }
  }
}

function areOfOneRevision(a: SeenEvent | Uint8Array, b: SeenEvent | Uint8Array): boolean {
  return 'object' in a && 'object' in b && a.object.revision === b.object.revision;
}
