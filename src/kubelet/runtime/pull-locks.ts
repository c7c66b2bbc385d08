/**
 * Coordinates the image pulls of one node. At most `parallelPullsMax` download at once.
 *
 * Invariants:
 * - A lock is released however its work ends. Waiters have no guaranteed order.
 * - A download takes its image's lock before a slot, so a pull that waits for the same image holds no slot.
 * - No removal of a path begins while it is claimed.
 */

import { RuntimeError } from './runtime.ts';

/** The number of images that a node downloads at once. */
export const parallelPullsMax = 8;
const slotsKey = 'download slots';

/** Awaits a pull. If `signal` has aborted, whichever error that caused is reported as the cancellation. */
export async function reportCancellation<T>(
  image: string,
  signal: AbortSignal | undefined,
  pull: Promise<T>,
): Promise<T> {
  try {
    return await pull;
  } catch (error) {
    if (signal?.aborted !== true) throw error;
    throw new RuntimeError('ImagePull', `the pull of image "${image}" was canceled`, { cause: error });
  }
}

/**
 * Coordinates the parallel pulls of one process. A wait rejects when its signal aborts. The number of waiters is
 * bounded by that of the pods, because a pod pulls one image at a time.
 */
export class PullLocks {
  readonly #holders = new Map<string, number>();
  readonly #waiters = new Set<PromiseWithResolvers<void>>();
  readonly #claims = new Set<ReadonlySet<string>>();

  /** Runs `work` while it holds the lock `key`, which admits `holdersMax` callers at once. */
  async run<T>(
    key: string,
    signal: AbortSignal | undefined,
    work: () => Promise<T>,
    holdersMax = 1,
  ): Promise<T> {
    const holders = (): number => this.#holders.get(key) ?? 0;
    for (signal?.throwIfAborted(); holders() >= holdersMax; signal?.throwIfAborted())
      await this.#waitForRelease(signal);
    this.#holders.set(key, holders() + 1);
    try {
      return await work();
    } finally {
      if (holders() === 1) this.#holders.delete(key);
      else this.#holders.set(key, holders() - 1);
      for (const waiter of this.#waiters) waiter.resolve();
    }
  }

  /** Runs the download of an image within `parallelPullsMax`. Further pulls of that image wait without a slot. */
  download<T>(image: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return this.run(`image ${image}`, signal, () => this.run(slotsKey, signal, work, parallelPullsMax));
  }

  /**
   * Protects paths from `removeUnlessClaimed` while `work` runs and they are in the set. A removal may have begun
   * already, so `work` must take a path's lock when it first inspects that path.
   */
  async claim<T>(paths: ReadonlySet<string>, work: () => Promise<T>): Promise<T> {
    this.#claims.add(paths);
    try {
      return await work();
    } finally {
      this.#claims.delete(paths);
    }
  }

  isClaimed(path: string): boolean {
    return [...this.#claims].some((paths) => paths.has(path));
  }

  async removeUnlessClaimed(path: string, remove: () => Promise<void>): Promise<void> {
    if (this.isClaimed(path)) return;
    await this.run(path, undefined, async () => {
      if (!this.isClaimed(path)) await remove();
    });
  }

  async #waitForRelease(signal: AbortSignal | undefined): Promise<void> {
    const waiter = Promise.withResolvers<void>();
    const wake = (): void => waiter.resolve();
    this.#waiters.add(waiter);
    signal?.addEventListener('abort', wake);
    await waiter.promise;
    signal?.removeEventListener('abort', wake);
    this.#waiters.delete(waiter);
  }
}
