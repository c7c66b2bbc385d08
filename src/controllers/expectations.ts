import type { Clock } from '../platform/clock.ts';

interface Expected {
  creations: number;
  readonly deletions: Set<string>;
  readonly sinceMillis: number;
}

/**
 * After this long, an observation is assumed lost and the controller trusts its cache again (upstream's
 * value).
 */
export const expectationExpiryMillis = 5 * 60_000;

/**
 * Tracks the creations and deletions that a controller has not yet observed in its cache
 * (controller.UIDTrackingControllerExpectations). Acting on the cache before then would repeat them.
 */
export class Expectations {
  readonly #clock: Clock;
  readonly #expected = new Map<string, Expected>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Deletions that are still expected remain so, because one reconcile may both delete and create. */
  expectCreations(key: string, count: number): void {
    const pending = this.satisfied(key) ? undefined : this.#expected.get(key)?.deletions;
    this.#expect(key, count, pending ?? []);
  }

  /** Deletions are tracked by uid, because each is observed twice: as terminating and as deleted. */
  expectDeletions(key: string, uids: Iterable<string>): void {
    this.#expect(key, 0, uids);
  }

  /** Records that a creation was observed or has failed. */
  creationObserved(key: string): void {
    const expected = this.#expected.get(key);
    if (expected !== undefined && expected.creations > 0) expected.creations--;
  }

  /** Reports whether the deletion was expected. */
  deletionObserved(key: string, uid: string): boolean {
    return this.#expected.get(key)?.deletions.delete(uid) ?? false;
  }

  /** Reports whether all expectations have been met or have expired. */
  satisfied(key: string): boolean {
    return this.remainingMillis(key) === 0;
  }

  /** Returns the time until the unmet expectations expire, or 0 if there are none. */
  remainingMillis(key: string): number {
    const expected = this.#expected.get(key);
    if (expected === undefined || (expected.creations === 0 && expected.deletions.size === 0)) return 0;
    return Math.max(
      0,
      Math.ceil(expected.sinceMillis + expectationExpiryMillis - this.#clock.monotonicMillis()),
    );
  }

  forget(key: string): void {
    this.#expected.delete(key);
  }

  #expect(key: string, creations: number, uids: Iterable<string>): void {
    this.forget(key);
    // A reconcile can outlast its owner, whose entry nobody forgets then. The oldest entries come first.
    for (const oldKey of this.#expected.keys()) {
      if (!this.satisfied(oldKey)) break;
      this.forget(oldKey);
    }
    this.#expected.set(key, {
      creations,
      deletions: new Set(uids),
      sinceMillis: this.#clock.monotonicMillis(),
    });
  }
}
