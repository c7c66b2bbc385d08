import type { Platform } from '../../platform/platform.ts';

/** etcd warns from the same duration on. */
const slowMillis = 1000;
/** How long a slow fsync is reported after it has finished. */
const reportedMillis = 5 * 60_000;

/** Logs and publishes each slow fsync, and retains the latest for a metric. */
export class SlowSyncs {
  readonly #platform: Pick<Platform, 'clock' | 'lastingErrors' | 'logger'>;
  /** In the order in which they started. */
  readonly #running = new Set<{ readonly startMillis: number }>();
  #latest = { endMillis: -Infinity, tookMillis: 0 };

  constructor(platform: Pick<Platform, 'clock' | 'lastingErrors' | 'logger'>) {
    this.#platform = platform;
  }

  /** Records the start of an fsync. The returned function records its end, and returns its milliseconds. */
  start(path: string): () => number {
    const { clock, lastingErrors, logger } = this.#platform;
    const sync = { startMillis: clock.monotonicMillis() };
    this.#running.add(sync);
    const overdue =
      lastingErrors &&
      clock.setTimer(2 * slowMillis, () => this.#publish('an fsync has not finished', Infinity));
    return () => {
      overdue?.cancel();
      this.#running.delete(sync);
      const endMillis = clock.monotonicMillis();
      const tookMillis = endMillis - sync.startMillis;
      if (tookMillis > slowMillis) {
        this.#latest = { endMillis, tookMillis };
        this.#publish(
          `an fsync in the last five minutes took ${(tookMillis / 1000).toFixed(1)} s`,
          reportedMillis,
        );
        // The phrase and the first two fields are etcd's, which operators search for.
        logger.warn('slow fdatasync', {
          took: `${Math.round(tookMillis) / 1000}s`,
          'expected-duration': `${slowMillis / 1000}s`,
          path,
          remedy: 'every write waits for an fsync: use a faster or dedicated disk',
        });
      }
      return tookMillis;
    };
  }

  #publish(observation: string, lifetimeMillis: number): void {
    this.#platform.lastingErrors?.publish({
      component: 'disk',
      object: "the store's log",
      cause: `slow disk: ${observation}`,
      remedy: "move the server's data directory to a faster disk, or stop other programs that load it",
      isImmediate: true,
      lifetimeMillis,
    });
  }

  /** The duration of a slow fsync that is recent or has not finished yet, or 0 if there is none. */
  get recentMillis(): number {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const [oldest] = this.#running;
    const runningMillis = nowMillis - (oldest?.startMillis ?? nowMillis);
    return Math.max(
      runningMillis > slowMillis ? runningMillis : 0,
      nowMillis - this.#latest.endMillis < reportedMillis ? this.#latest.tookMillis : 0,
    );
  }
}
