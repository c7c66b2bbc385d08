import { concatBytes } from '../../base/bytes.ts';
import type { Deferred } from '../../base/deferred.ts';
import { deferred } from '../../base/deferred.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { SeenEvent } from './cache-event.ts';
import type { Rounds } from './rounds.ts';

/** Events a client may be behind; one more and its watch ends, so that it resumes or lists again. */
export const watcherQueueMax = 1_000;

const bookmarkIntervalMillis = 60_000;
/** The last bookmark goes out this long before the deadline, so that the client resumes close to the end. */
const lastBookmarkLeadMillis = 2_000;

/** Frames of the backlog that are joined into one chunk. */
const backlogBatchMax = 256;

export interface WatcherOptions {
  readonly clock: Clock;
  readonly rounds: Rounds;
  /** An event as this client is shown it; made when it is read. */
  readonly frameOf: (event: SeenEvent) => Uint8Array;
  /** What the client is to see before live events; made as it is read, so a long one costs no memory. */
  readonly backlog: Iterable<Uint8Array>;
  readonly timeoutMillis: number;
  /** Makes a bookmark of the current revision; absent when the client wants none. */
  readonly bookmark?: () => Uint8Array | undefined;
  /** Called once, when the watch is over for whatever reason. */
  readonly closed: () => void;
}

/**
 * One client's watch: a bounded queue between the watch cache, which never waits, and a response body that
 * is read as fast as the client can. What is queued when the watch ends is still delivered.
 */
export class Watcher implements AsyncIterable<Uint8Array> {
  readonly #options: WatcherOptions;
  readonly #backlog: Iterator<Uint8Array>;
  /** Events, and frames that are ready. */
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

  /** Queues what is next to be told; or ends the watch when the client is too far behind. */
  push(next: SeenEvent | Uint8Array): void {
    if (this.#ended) return;
    if (this.#queue.length >= watcherQueueMax) {
      // The client resumes behind the last revision that it has heard of, and a lease ends many objects in one.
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
