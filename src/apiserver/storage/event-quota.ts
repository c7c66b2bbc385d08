/**
 * Limits Events to a part of the quota of objects. A user may write only as much in about an hour as is still free
 * of that part. So one that floods gets about half, and the others still find room. Updates count in full, because the
 * store also retains the old revisions. All sizes are parts of the quota.
 */

import type { Platform } from '../../platform/platform.ts';
import { TimedCache } from '../timed-cache.ts';

const eventsShareMax = 0.1;
/** The time constant with which a user's writes are forgotten. It equals the default lifetime of an Event. */
const decayMillis = 3_600_000;
const retentionMillis = 4 * decayMillis;
const warningMillis = 60_000;

interface EventWrite {
  readonly user: string;
  /** The size of the whole Event. */
  readonly share: number;
  /** What the Events and all objects would use after the write. */
  readonly eventsShare: number;
  readonly objectsShare: number;
}

export class EventQuota {
  readonly #platform: Platform;
  readonly #written: TimedCache<{ readonly share: number; readonly atMillis: number }>;
  #warnedAtMillis = -Infinity;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#written = new TimedCache(platform.clock);
  }

  /** Reports whether the write fits, and counts it if so. */
  take({ user, share, eventsShare, objectsShare }: EventWrite): boolean {
    const atMillis = this.#platform.clock.monotonicMillis();
    const before = this.#written.get(user) ?? { share: 0, atMillis };
    const written = share + before.share * Math.exp((before.atMillis - atMillis) / decayMillis);
    if (written <= Math.min(eventsShareMax - eventsShare, 1 - objectsShare)) {
      this.#written.set(user, { share: written, atMillis }, retentionMillis);
      return true;
    }
    if (atMillis - this.#warnedAtMillis >= warningMillis) {
      this.#warnedAtMillis = atMillis;
      this.#platform.logger.warn('rejecting Events that exceed their part of the store', { user });
    }
    return false;
  }
}
