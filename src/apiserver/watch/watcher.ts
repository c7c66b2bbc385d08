import { concatBytes } from '../../base/bytes.ts';
import type { Deferred } from '../../base/deferred.ts';
import { deferred } from '../../base/deferred.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { SeenEvent } from './cache-event.ts';
import type { Rounds } from './rounds.ts';

/**
 * The number of events that a client may fall behind. Beyond it the watch ends, and the client resumes or
 * relists.
 */
export const watcherQueueMax = 1_000;

const bookmarkIntervalMillis = 60_000;
/** The last bookmark goes out this long before the deadline, so that the client resumes close to the end. */
const lastBookmarkLeadMillis = 2_000;

/** The number of backlog frames in one chunk. */
const backlogBatchMax = 256;

export interface WatcherOptions {
  readonly clock: Clock;
  readonly rounds: Rounds;
  /** Encodes an event for this client. It is called when the client reads the event. */
  readonly frameOf: (event: SeenEvent) => Uint8Array;
  /** The frames to send before live events. They are generated lazily, so a long backlog uses no memory. */
  readonly backlog: Iterable<Uint8Array>;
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
export class Watcher implements AsyncIterable<Uint8Array> {
  readonly #options: WatcherOptions;
  readonly #backlog: Iterator<Uint8Array>;
  /** Holds events and frames that are already encoded. */
  #queue: (SeenEvent | Uint8Array)[] = [];
  #wake: Deferred<void> | undefined;
  #ended = false;
  #backlogDone = false;
  /** What a bookmark timer threw. The reader gets it, because a timer has no caller that could contain it. */
  #failure: { readonly error: unknown } | undefined;
  #timers: Timer[] = [];

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#backlog = options.backlog[Symbol.iterator]();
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
    if (this.#queue.length >= watcherQueueMax) {
      // Deliver a revision entirely or not at all, because the client resumes after the last revision that it
      // saw. An expiring lease deletes many objects in one revision.
      this.#queue = this.#queue.filter((queued) => !areOfOneRevision(queued, next));
      this.end();
      return;
    }
    this.#queue.push(next);
    if (this.#queue.length === 1 && this.#wake !== undefined) this.#joinRound();
  }

  /** Ends the stream after what is queued, and after `lastFrame` if there is one. Idempotent. */
  end(lastFrame?: Uint8Array): void {
    if (this.#ended) return;
    if (lastFrame !== undefined) this.#queue.push(lastFrame);
    this.#ended = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers = [];
    this.#options.closed();
    this.#wakeReader();
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    // Not a generator: `return` must run even if the body was never read.
    return {
      next: () => this.#next(),
      return: () => {
        this.#queue = [];
        this.#backlogDone = true;
        this.end();
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }

  async #next(): Promise<IteratorResult<Uint8Array>> {
    const backlog = this.#takeBacklog();
    if (backlog.length > 0) return { done: false, value: concatBytes(backlog) };
    if (!this.#ended) {
      this.#wake = deferred();
      if (this.#queue.length > 0) this.#joinRound();
      await this.#wake.promise;
    }
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#queue.length === 0) return { done: true, value: undefined };
    const { frameOf, rounds } = this.#options;
    const frames = this.#queue.map((next) => (next instanceof Uint8Array ? next : frameOf(next)));
    this.#queue = [];
    return { done: false, value: rounds.joinFrames(frames) };
  }

  #takeBacklog(): readonly Uint8Array[] {
    const frames: Uint8Array[] = [];
    while (!this.#backlogDone && frames.length < backlogBatchMax) {
      const step = this.#backlog.next();
      if (step.done === true) this.#backlogDone = true;
      else frames.push(step.value);
    }
    return frames;
  }

  #joinRound(): void {
    this.#options.rounds.join(() => this.#wakeReader());
  }

  #wakeReader(): void {
    this.#wake?.resolve();
    this.#wake = undefined;
  }

  #scheduleBookmarks(bookmark: () => Uint8Array | undefined): void {
    const timer = this.#options.clock.setTimer(bookmarkIntervalMillis, () => {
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
