import type { WatchCache } from '../watch/watch-cache.ts';

/**
 * Signals that a cache has changed, without details. It is for controllers that reconcile all objects at
 * once.
 */
export class ChangeSignal {
  readonly #cache: WatchCache;
  #unsubscribe: (() => void) | undefined;
  #next: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(cache: WatchCache) {
    this.#cache = cache;
  }

  /** Starts recording changes. Call it before reading the cache. */
  begin(): void {
    this.#next = Promise.withResolvers();
    const wake = (): void => this.#next.resolve();
    this.#unsubscribe?.();
    this.#unsubscribe = this.#cache.subscribe({ changed: wake, ended: wake });
  }

  /** Resolves when the cache has changed or relisted since `begin`, or after `stop`. */
  next(): Promise<void> {
    return this.#next.promise;
  }

  /** Resolves `next` as a change would. */
  wake(): void {
    this.#next.resolve();
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#next.resolve();
  }
}
