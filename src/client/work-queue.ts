import { assert } from '../base/assert.ts';
import { exponentialDelayMillis } from '../base/exponential-delay.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import type { QueueMeter } from './client-metrics.ts';

export interface WorkQueueOptions {
  /** The first delay of `addRateLimited` for a key. It doubles with each failure. Defaults to 5 ms. */
  readonly baseDelayMillis?: number;
  /**
   * The maximum delay. Defaults to 60 s instead of client-go's 1000 s. Each event for a failing key doubles its
   * delay too, so a few seconds of rejections would otherwise stall it for a quarter of an hour.
   */
  readonly maxDelayMillis?: number;
  readonly meter?: QueueMeter | undefined;
}

/**
 * A queue of keys to process (client-go's workqueue). Adding a key that is already waiting has no effect. A
 * key that is added while it is being processed is queued again after `done`, so two workers never hold the
 * same key. The size is bounded by the number of distinct keys.
 *
 * ```ts
 * for (let key = await queue.get(); key !== undefined; key = await queue.get()) {
 *   if (await reconcile(key)) queue.forget(key);
 *   else queue.addRateLimited(key);
 *   queue.done(key);
 * }
 * ```
 */
export class WorkQueue {
  readonly #clock: Clock;
  readonly #baseDelayMillis: number;
  readonly #maxDelayMillis: number;
  readonly #meter: QueueMeter | undefined;
  /** The waiting keys, in insertion order. */
  readonly #waiting = new Set<string>();
  readonly #processing = new Set<string>();
  /** Keys that were added again while being processed. */
  readonly #dirty = new Set<string>();
  readonly #delayed = new Map<string, { readonly timer: Timer; readonly dueMillis: number }>();
  readonly #failures = new Map<string, number>();
  readonly #idleWorkers: ((key: string | undefined) => void)[] = [];
  #shutDown = false;

  constructor(clock: Clock, options: WorkQueueOptions = {}) {
    this.#clock = clock;
    this.#baseDelayMillis = options.baseDelayMillis ?? 5;
    this.#maxDelayMillis = options.maxDelayMillis ?? 60_000;
    this.#meter = options.meter;
  }

  /** The number of keys waiting for a worker. */
  get length(): number {
    return this.#waiting.size;
  }

  add(key: string): void {
    if (this.#shutDown) return;
    this.#meter?.added(key);
    if (this.#processing.has(key)) {
      this.#dirty.add(key);
      return;
    }
    const worker = this.#idleWorkers.shift();
    if (worker === undefined) {
      this.#waiting.add(key);
    } else {
      this.#processing.add(key);
      this.#meter?.started(key);
      worker(key);
    }
  }

  /**
   * Adds the key after a delay of at least 1 ms, so that a worker that requeues its own key cannot block the
   * event loop. If the key is already scheduled, the earlier time wins.
   */
  addAfter(key: string, delayMillis: number): void {
    if (this.#shutDown) return;
    const waitMillis = Math.max(1, delayMillis);
    const dueMillis = this.#clock.monotonicMillis() + waitMillis;
    const set = this.#delayed.get(key);
    if (set !== undefined && set.dueMillis <= dueMillis) return;
    set?.timer.cancel();
    const timer = this.#clock.setTimer(waitMillis, () => {
      this.#delayed.delete(key);
      this.add(key);
    });
    this.#delayed.set(key, { timer, dueMillis });
  }

  /** Adds a key whose processing failed, after a delay that doubles each time until `forget`. */
  addRateLimited(key: string): void {
    const failures = this.#failures.get(key) ?? 0;
    this.#failures.set(key, failures + 1);
    this.#meter?.retried();
    this.addAfter(key, exponentialDelayMillis(this.#baseDelayMillis, this.#maxDelayMillis, failures));
  }

  /** Returns how often the key has failed since the last `forget`. */
  failures(key: string): number {
    return this.#failures.get(key) ?? 0;
  }

  forget(key: string): void {
    this.#failures.delete(key);
  }

  /** Returns the next key, or undefined after shutdown. The caller must pass it to `done`. */
  async get(): Promise<string | undefined> {
    if (this.#shutDown) return undefined;
    for (const key of this.#waiting) {
      this.#waiting.delete(key);
      this.#processing.add(key);
      this.#meter?.started(key);
      return key;
    }
    return new Promise((resolve) => {
      this.#idleWorkers.push(resolve);
    });
  }

  done(key: string): void {
    assert(this.#processing.delete(key), () => `done() called for ${key}, which is not being processed`);
    this.#meter?.done(key);
    if (this.#dirty.delete(key)) this.add(key);
  }

  /** Drops all waiting keys and releases every worker. Idempotent. */
  shutDown(): void {
    this.#shutDown = true;
    this.#waiting.clear();
    this.#dirty.clear();
    this.#meter?.dropped();
    for (const { timer } of this.#delayed.values()) timer.cancel();
    this.#delayed.clear();
    for (const worker of this.#idleWorkers.splice(0)) worker(undefined);
  }
}
