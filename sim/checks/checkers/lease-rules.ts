import type { Event, LeaseId } from '../../../src/mvcc/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/** How much faster than real time a leader's clock may run before its leases count as expiring early. */
const clockRateMax = 1.2;
/** The rate that is allowed until a fault makes a clock run faster. */
const healthyClockRate = 1.001;

interface Lease {
  readonly id: LeaseId;
  /** The time at which the client requested the last grant or renewal that it received, and its TTL. */
  requestedAtMillis: number;
  ttlSeconds: number;
  /** Describes that grant or renewal, for violation messages. */
  guarantee: string;
  readonly keys: Set<string>;
  /** Whether a client has requested its revocation. */
  revoking: boolean;
  endedAt: number | undefined;
  /** The remaining TTL that the next leader would use, or 0 for the whole TTL. */
  checkpointSeconds: number;
}

interface Call {
  readonly call: 'grant' | 'keep-alive' | 'revoke';
  readonly lease: LeaseId;
  readonly atMillis: number;
}

/**
 * Checks the guarantees of leases:
 * - A lease does not expire before its last acknowledged TTL has elapsed, measured from the owner's request.
 * - No checkpoint would let the next leader expire it earlier.
 * - When it ends, all its keys are deleted in one revision, and no key is attached to it afterwards.
 * - Renewals succeed until it ends and fail afterwards.
 *
 * Where expiry cannot be observed directly (`ends: 'reported'`), a lease has ended once a client is told that
 * it is gone or revoked, and leftover keys are checked at the end of the run.
 */
export class LeaseRules implements Checker {
  readonly name = 'lease-rules';
  readonly factTypes: readonly FactType[] = [
    'lease-call',
    'lease-return',
    'revision-applied',
    'request-applied',
    'clock-rate-set',
  ];
  exercised = false;
  readonly #leases = new Map<LeaseId, Lease>();
  readonly #calls = new Map<string, Call>();
  readonly #leaseOfKey = new Map<string, LeaseId>();
  readonly #ends: 'observed' | 'reported';
  /** The store's revision after the previous request. */
  #revision: number | undefined;
  /** The highest rate of any clock so far, up to `clockRateMax`. */
  #clockRate = healthyClockRate;

  constructor(options: { readonly ends?: 'observed' | 'reported' } = {}) {
    this.#ends = options.ends ?? 'observed';
  }

  observe(observation: Observation): Violation | undefined {
    switch (observation.type) {
      case 'clock-rate-set':
        this.#clockRate = Math.min(
          clockRateMax,
          Math.max(this.#clockRate, observation.rate * healthyClockRate),
        );
        return undefined;
      case 'lease-call':
        this.#calls.set(observation.client, {
          call: observation.call,
          lease: observation.lease,
          atMillis: observation.atMillis,
        });
        if (observation.call === 'revoke') this.#lease(observation.lease).revoking = true;
        return undefined;
      case 'lease-return':
        return this.#violation(
          observation.atMillis,
          this.#returned(observation.client, observation.outcome, observation.atMillis),
        );
      case 'revision-applied':
        return this.#violation(observation.atMillis, this.#changed(observation.events));
      case 'request-applied': {
        const { request, events, revision, atMillis } = observation;
        const created = revision - (this.#revision ?? revision);
        this.#revision = revision;
        if (request.type === 'lease-checkpoint') {
          for (const { id, remainingTtlSeconds } of request.checkpoints)
            this.#lease(id).checkpointSeconds = remainingTtlSeconds;
          const problems = request.checkpoints.map(({ id }) =>
            this.#checkCheckpoint(this.#lease(id), atMillis),
          );
          return this.#violation(atMillis, problems.find(Boolean));
        }
        if (request.type !== 'lease-revoke') return undefined;
        return this.#violation(
          atMillis,
          created > 1
            ? `the keys of lease ${request.id} were deleted in ${created} revisions up to ${revision}, instead of one`
            : this.#ended(request.id, events, revision, atMillis),
        );
      }
      default:
        return undefined;
    }
  }

  finish(atMillis: number): Violation | undefined {
    if (this.#ends === 'observed') return undefined;
    for (const { id, endedAt, keys } of this.#leases.values()) {
      const [left] = keys;
      if (endedAt === undefined || left === undefined) continue;
      const message = `lease ${id} was reported gone at ${endedAt.toFixed(0)} ms, but its key ${left} still exists`;
      return this.#violation(atMillis, message);
    }
    return undefined;
  }

  #returned(
    client: string,
    outcome: (Observation & { readonly type: 'lease-return' })['outcome'],
    atMillis: number,
  ): string | undefined {
    const called = this.#calls.get(client);
    this.#calls.delete(client);
    if (called === undefined) return undefined;
    const since = called.atMillis.toFixed(0);
    if (outcome.type === 'granted') {
      const { lease, ttlSeconds } = outcome;
      this.#extendGuarantee(
        lease,
        called.atMillis,
        ttlSeconds,
        `granted to ${client} at ${since} ms for ${ttlSeconds} s`,
      );
      return undefined;
    }
    if (outcome.type === 'revoked' && this.#ends === 'reported')
      this.#lease(called.lease).endedAt ??= atMillis;
    if (outcome.type !== 'renewed') return undefined;
    const lease = this.#lease(called.lease);
    if (outcome.ttlSeconds === 0) {
      if (lease.endedAt !== undefined || lease.revoking) return undefined;
      if (this.#ends === 'reported') return this.#reportedGone(lease, client, atMillis);
      return `lease ${lease.id} was reported gone to ${client} at ${atMillis.toFixed(0)} ms, but no revocation was applied`;
    }
    if (lease.endedAt !== undefined && lease.endedAt < called.atMillis) {
      return `${client} renewed lease ${lease.id} at ${since} ms, but it had already ended at ${lease.endedAt.toFixed(0)} ms`;
    }
    const { ttlSeconds } = outcome;
    this.#extendGuarantee(
      called.lease,
      called.atMillis,
      ttlSeconds,
      `renewed by ${client} at ${since} ms for ${ttlSeconds} s`,
    );
    return this.#checkCheckpoint(lease, atMillis);
  }

  #reportedGone(lease: Lease, client: string, atMillis: number): string | undefined {
    lease.endedAt = atMillis;
    if (atMillis >= this.#guaranteedUntil(lease)) return undefined;
    return `lease ${lease.id} was reported gone to ${client} at ${atMillis.toFixed(0)} ms without being revoked, but it was ${lease.guarantee} and must not expire before ${this.#guaranteedUntil(lease).toFixed(0)} ms`;
  }

  #extendGuarantee(id: LeaseId, fromMillis: number, ttlSeconds: number, guarantee: string): void {
    this.exercised = true;
    const lease = this.#lease(id);
    const granted = { requestedAtMillis: fromMillis, ttlSeconds, guarantee };
    if (this.#guaranteedUntil(granted) > this.#guaranteedUntil(lease)) Object.assign(lease, granted);
  }

  /** Returns the simulation time before which a lease must not expire. */
  #guaranteedUntil({
    requestedAtMillis,
    ttlSeconds,
  }: Pick<Lease, 'requestedAtMillis' | 'ttlSeconds'>): number {
    return requestedAtMillis + (ttlSeconds * 1000) / this.#clockRate;
  }

  #checkCheckpoint(lease: Lease, atMillis: number): string | undefined {
    const { id, checkpointSeconds, guarantee, endedAt } = lease;
    const expiryMillis = atMillis + checkpointSeconds * 1000;
    if (checkpointSeconds === 0 || endedAt !== undefined || expiryMillis >= this.#guaranteedUntil(lease))
      return undefined;
    return `lease ${id} has a checkpoint of ${checkpointSeconds} s at ${atMillis.toFixed(0)} ms, but it was ${guarantee}`;
  }

  #changed(events: readonly Event[]): string | undefined {
    for (const { type, kv } of events) {
      const before = this.#leaseOfKey.get(kv.key);
      if (before !== undefined) {
        this.#leases.get(before)!.keys.delete(kv.key);
        this.#leaseOfKey.delete(kv.key);
      }
      if (type === 'delete' || kv.lease === 0n) continue;
      const lease = this.#lease(kv.lease);
      // If expiry is only reported by clients, its order relative to this revision is unknown.
      if (lease.endedAt !== undefined && this.#ends === 'observed') {
        return `${kv.key} was put with lease ${kv.lease} at revision ${kv.modRevision}, but the lease had ended at ${lease.endedAt.toFixed(0)} ms`;
      }
      lease.keys.add(kv.key);
      this.#leaseOfKey.set(kv.key, kv.lease);
    }
    return undefined;
  }

  /**
   * Handles a revocation. The keys in `events` are already detached, so any remaining key has outlived its
   * lease.
   */
  #ended(id: LeaseId, events: readonly Event[], revision: number, atMillis: number): string | undefined {
    // The lease may be unknown, because its owner can receive the grant response after it has ended.
    const lease = this.#lease(id);
    if (lease.endedAt !== undefined) return undefined;
    lease.endedAt = atMillis;
    const [left] = lease.keys;
    if (left !== undefined) {
      return `lease ${id} ended at revision ${revision}, which deletes ${events.length} keys, but its key ${left} still exists`;
    }
    if (lease.revoking || atMillis >= this.#guaranteedUntil(lease)) return undefined;
    return `lease ${id} expired at ${atMillis.toFixed(0)} ms, but it was ${lease.guarantee} and must not expire before ${this.#guaranteedUntil(lease).toFixed(0)} ms`;
  }

  #lease(id: LeaseId): Lease {
    return this.#leases.getOrInsertComputed(id, () => ({
      id,
      requestedAtMillis: 0,
      ttlSeconds: 0,
      guarantee: 'never granted',
      keys: new Set(),
      revoking: false,
      endedAt: undefined,
      checkpointSeconds: 0,
    }));
  }

  #violation(atMillis: number, message: string | undefined): Violation | undefined {
    return message === undefined ? undefined : { checker: this.name, atMillis, message };
  }
}
