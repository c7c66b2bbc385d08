import { defineLimit } from '../../base/limits.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { FaultPoints } from '../../platform/fault-points.ts';
import { LeaseExpiry, type LeaseSource } from '../../mvcc/lease-expiry.ts';
import type { LeaseId } from '../../mvcc/types.ts';
import { noLeaderError } from '../errors.ts';
import type { LeaseCheckpoint } from './request.ts';
import { SlicePacer } from './slice-pacer.ts';

/**
 * The maximum number of revocations in flight. They share Raft batches and fsyncs, and the next batch follows
 * as soon as they are applied, so that a client's write waits behind at most this many.
 */
const revocationsPerBatchMax = defineLimit('etcd.revocation-batch', 500, [1, 4]);
const checkMillis = defineLimit('etcd.lease-check-millis', 500, [20, 500]);
/** How often the renewal of an expired lease checks whether the lease has been revoked. */
const revokedPollMillis = 50;

export interface LeaseTrackerOptions {
  readonly clock: Clock;
  readonly faults?: FaultPoints;
  /**
   * Confirms with a quorum that this member is still the leader (etcd's ensureLeadership, etcd#15247).
   * It also waits until the committed entries are applied, unless they cannot affect the lease `renewed`.
   *
   * @throws EtcdError
   */
  readonly confirmLeadership: (renewed?: LeaseId) => Promise<void>;
  /**
   * Appends the revocation to this leader's own log, or rejects. It must not be forwarded to another leader.
   */
  readonly revoke: (id: LeaseId) => Promise<unknown>;
  /** Replicates the remaining TTLs of long leases, so that the next leader does not reset them. */
  readonly checkpoint: (checkpoints: readonly LeaseCheckpoint[]) => Promise<unknown>;
  /**
   * Reports whether the cluster version supports checkpoints. Without them, a leader change resets every TTL.
   */
  readonly supportsCheckpoints: () => boolean;
}

/**
 * Tracks lease expiry on the leader. An expired lease is revoked through the log, so that every member
 * deletes its keys at the same revision. A new leader gives each lease its full TTL again, or its
 * checkpointed remainder.
 */
export class LeaseTracker {
  readonly #options: LeaseTrackerOptions;
  readonly #expiry = new LeaseExpiry();
  /** The pending proposals that clear a checkpoint. Every renewal of the lease must wait for its proposal. */
  readonly #clearing = new Map<LeaseId, Promise<unknown>>();
  #leading = false;
  #revoking = false;
  #checkpointing = false;
  #check: Timer | undefined;
  #nextSlice: Timer | undefined;

  constructor(options: LeaseTrackerOptions) {
    this.#options = options;
  }

  /**
   * Starts tracking all `leases` when this member becomes the leader. Each is extended by `extendMillis`, an
   * election timeout. Many leases are taken over in slices, between which all requests are served.
   */
  promote(leases: LeaseSource, extendMillis: number): void {
    this.demote();
    this.#leading = true;
    const pacer = new SlicePacer();
    const takeover = this.#expiry.promote(leases, this.#now(), extendMillis, pacer.budget);
    const runSlice = (): void => {
      pacer.startSlice();
      if (takeover.next().done !== true) this.#nextSlice = this.#options.clock.setTimer(0, runSlice);
    };
    runSlice();
    this.#scheduleCheck();
  }

  demote(): void {
    this.#leading = false;
    this.#expiry.demote();
    this.#nextSlice?.cancel();
    this.#check?.cancel();
  }

  granted(id: LeaseId, ttlSeconds: number): void {
    if (this.#leading) this.#expiry.granted(id, ttlSeconds, this.#now());
  }

  /** Reports whether this member leads and tracks the lease. */
  has(id: LeaseId): boolean {
    return this.#expiry.remainingMillis(id, this.#now()) !== undefined;
  }

  revoked(id: LeaseId): void {
    if (this.#leading) this.#expiry.revoked(id);
  }

  /**
   * Renews a lease on the leader. Resolves with the TTL in seconds, or 0 if the lease is unknown or has
   * expired.
   *
   * @throws EtcdError
   */
  async renew(id: LeaseId): Promise<number> {
    await this.#options.confirmLeadership(id);
    for (;;) {
      if (!this.#leading) throw noLeaderError();
      await this.#clearCheckpoint(id);
      const ttlSeconds = this.#expiry.renew(id, this.#now());
      if (ttlSeconds !== undefined) return ttlSeconds;
      // The lease has expired but is not yet revoked. Wait, so that a client never sees the keys of a lease
      // that was reported as expired.
      if (this.#expiry.remainingMillis(id, this.#now()) === undefined) return 0;
      await this.#options.clock.sleep(revokedPollMillis);
    }
  }

  /**
   * Clears the lease's checkpoint before a renewal. Otherwise the next leader would use the shorter,
   * checkpointed TTL.
   */
  async #clearCheckpoint(id: LeaseId): Promise<void> {
    // Repeats if another checkpoint became due in the meantime.
    while (this.#clearing.has(id) || this.#expiry.takeShortened(id)) {
      const cleared = this.#clearing.getOrInsertComputed(id, () =>
        this.#options.checkpoint([{ id, remainingTtlSeconds: 0 }]),
      );
      try {
        await cleared;
      } catch (error) {
        this.#expiry.restoreShortened(id);
        throw error;
      } finally {
        if (this.#clearing.get(id) === cleared) this.#clearing.delete(id);
      }
      if (!this.#leading) throw noLeaderError();
    }
  }

  /**
   * Resolves with the remaining TTL on the leader in whole seconds, or -1 if the lease is unknown. An expired lease
   * has 0 until it is revoked, because its keys still exist and a new leader would extend it.
   *
   * @throws EtcdError
   */
  async remaining(id: LeaseId): Promise<number> {
    await this.#options.confirmLeadership();
    if (!this.#leading) throw noLeaderError();
    const millis = this.#expiry.remainingMillis(id, this.#now());
    return millis === undefined ? -1 : Math.max(0, Math.floor(millis / 1000));
  }

  /** Returns the time of a lease's expiry on the monotonic clock, if this member leads. */
  expiryMillis(id: LeaseId): number | undefined {
    return this.#expiry.expiryMillis(id);
  }

  stop(): void {
    this.demote();
  }

  #scheduleCheck(): void {
    this.#check?.cancel();
    this.#check = this.#options.clock.setTimer(checkMillis.value, () => {
      if (!this.#leading) return;
      void this.#revokeExpired();
      void this.#checkpoint();
      this.#scheduleCheck();
    });
  }

  /**
   * Revokes expired leases in batches until none is left.
   *
   * A leader that was paused, or whose disk was slow, may have been replaced without knowing it, and the new
   * leader may have renewed the lease (etcd#15247). So leadership is confirmed with a quorum before each
   * batch is chosen. The renewals that waited for the same confirmation have been served by then.
   */
  async #revokeExpired(): Promise<void> {
    if (this.#revoking) return;
    this.#revoking = true;
    const { confirmLeadership, revoke } = this.#options;
    try {
      while (this.#expiry.anyExpired(this.#now())) {
        await confirmLeadership();
        const expired = this.#expiry.expired(this.#now(), revocationsPerBatchMax.value);
        const outcomes = await Promise.allSettled(expired.map((id) => revoke(id)));
        // A partial batch was the last one. Without any success, an immediate retry would spin.
        if (
          expired.length < revocationsPerBatchMax.value ||
          outcomes.every(({ status }) => status === 'rejected')
        )
          return;
      }
    } catch {
      // The leases are found expired again at the next check, if this member still leads.
    } finally {
      this.#revoking = false;
    }
  }

  async #checkpoint(): Promise<void> {
    if (this.#checkpointing || !this.#options.supportsCheckpoints()) return;
    const early = this.#options.faults?.rare('lease.checkpoint') ?? false;
    const due = this.#expiry.checkpointsDue(this.#now(), early);
    if (due.length === 0) return;
    this.#checkpointing = true;
    try {
      await this.#options.checkpoint(due);
    } catch {
      // The checkpoint becomes due again later. Without it, the lease only lives longer.
    } finally {
      this.#checkpointing = false;
    }
  }

  #now(): number {
    return this.#options.clock.monotonicMillis();
  }
}
