import { fencingTokenOf } from '../api/meta/fencing-token.ts';
import type { FencingToken } from '../api/meta/fencing-token.ts';
import { assert, must } from '../base/assert.ts';
import { deferred } from '../base/deferred.ts';
import { ApiError, isApiError } from '../api/meta/status.ts';
import { formatMicroTime } from '../api/formats/time.ts';
import type { Lease } from '../api/types/coordination.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import type { ApiClient, ResourceClient } from './api-client.ts';
import { leases } from './resources.ts';

export interface LeaderElectionTiming {
  /** How long a record must stand unchanged, by our own clock, before we take it from its holder. */
  readonly leaseDurationMillis: number;
  /** How long after its last renewal a leader stops by itself. Less than the lease duration. */
  readonly renewDeadlineMillis: number;
  readonly retryPeriodMillis: number;
}

/** Kubernetes' defaults. */
export const defaultLeaderElectionTiming: LeaderElectionTiming = {
  leaseDurationMillis: 15_000,
  renewDeadlineMillis: 10_000,
  retryPeriodMillis: 2_000,
};

export interface LeaderElectorOptions {
  readonly namespace: string;
  readonly name: string;
  /** Unique to this life of the process: a restarted process must not think it is still the leader. */
  readonly identity: string;
  readonly timing?: LeaderElectionTiming;
}

export interface LeaderCallbacks {
  /** Leads until `signal` aborts, and resolves when it has stopped. What it writes belongs to `turn`. */
  onStartedLeading(signal: AbortSignal, turn: FencingToken): Promise<void>;
  onStoppedLeading?(): void;
}

/** What one attempt found, and whether the record is ours now. */
interface Outcome {
  readonly held: boolean;
  readonly lease: Lease;
}

const retryJitter = 1.2;
const leaseTimeoutMillisMin = 1000;

/**
 * One leader at a time by a Lease (client-go's leaderelection). Clocks of different hosts are never
 * compared: a candidate waits until it has itself seen the record unchanged for the lease duration, and a
 * leader counts its deadline from before it sent its last renewal, so it stops before anyone takes over,
 * as long as clocks run at nearly the same rate.
 */
export class LeaderElector {
  readonly #platform: Platform;
  readonly #leases: ResourceClient<Lease>;
  readonly #options: LeaderElectorOptions;
  readonly #timing: LeaderElectionTiming;
  #observed: Lease | undefined;
  #observedAtMillis = 0;
  #leading = false;

  constructor(platform: Platform, client: ApiClient, options: LeaderElectorOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#timing = options.timing ?? defaultLeaderElectionTiming;
    const { leaseDurationMillis, renewDeadlineMillis, retryPeriodMillis } = this.#timing;
    // As in client-go, a request that hangs must leave time for a second one before the deadline.
    const timeoutMillis = Math.max(leaseTimeoutMillisMin, renewDeadlineMillis / 2);
    this.#leases = (client.withTimeout?.(timeoutMillis) ?? client).resource(leases);
    assert(renewDeadlineMillis < leaseDurationMillis, 'a leader must stop before its lease ends');
    assert(retryPeriodMillis * retryJitter < renewDeadlineMillis, 'a leader must be able to renew in time');
  }

  get isLeader(): boolean {
    return this.#leading;
  }

  /**
   * Waits to become the leader, leads once, and resolves when that is over: leadership was lost, the work
   * ended, or `signal` aborted. After `signal` the lease is given up, so that a successor need not wait.
   */
  async run(callbacks: LeaderCallbacks, signal: AbortSignal): Promise<void> {
    const { clock, logger, random } = this.#platform;
    const { renewDeadlineMillis, retryPeriodMillis } = this.#timing;
    const who = { lease: this.#options.name, identity: this.#options.identity };
    while (!signal.aborted) {
      const sentAtMillis = clock.monotonicMillis();
      const held = await this.#tryAcquireOrRenew(signal);
      if (held && clock.monotonicMillis() - sentAtMillis < renewDeadlineMillis) {
        this.#platform.faults.reach('leader-elector.acquired');
        logger.info('became the leader', who);
        await this.#lead(callbacks, sentAtMillis, signal);
        logger.info('stopped leading', who);
        return;
      }
      await clock.sleep(retryPeriodMillis * (1 + retryJitter * random.float()), signal);
    }
  }

  async #lead(callbacks: LeaderCallbacks, acquiredAtMillis: number, signal: AbortSignal): Promise<void> {
    const leading = new AbortController();
    const stop = (): void => leading.abort();
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop);
    const turn = fencingTokenOf(must(this.#observed, 'who leads has seen the lease'));
    this.#leading = true;
    leading.signal.addEventListener('abort', () => {
      this.#leading = false;
    });
    try {
      const work = callbacks.onStartedLeading(leading.signal, turn).finally(stop);
      await Promise.all([work, this.#renew(leading, turn, acquiredAtMillis)]);
    } finally {
      signal.removeEventListener('abort', stop);
      callbacks.onStoppedLeading?.();
    }
    // The work has ended: the next leader may start at once.
    if (isHeldBy(this.#observed, this.#options.identity)) await this.#release(this.#observed);
  }

  /** Renews until `leading` aborts; aborts it when the deadline passes, another holder is seen, or the lease was made anew. */
  async #renew(leading: AbortController, turn: FencingToken, acquiredAtMillis: number): Promise<void> {
    const { clock } = this.#platform;
    const { renewDeadlineMillis, retryPeriodMillis } = this.#timing;
    const deadline = (sentAtMillis: number) =>
      clock.setTimer(Math.max(0, sentAtMillis + renewDeadlineMillis - clock.monotonicMillis()), () =>
        leading.abort(),
      );
    let timer = deadline(acquiredAtMillis);
    while (await clock.sleep(retryPeriodMillis, leading.signal)) {
      const sentAtMillis = clock.monotonicMillis();
      const held = await this.#tryAcquireOrRenew(leading.signal);
      if (held) {
        timer.cancel();
        timer = deadline(sentAtMillis);
      }
      if (this.#observed !== undefined && fencingTokenOf(this.#observed) !== turn) leading.abort();
    }
    timer.cancel();
  }

  /** Tries once, for no longer than half the deadline, so that a dead server leaves time for a second try. */
  async #tryAcquireOrRenew(signal: AbortSignal): Promise<boolean> {
    const { promise: tooLate, resolve } = deferred<undefined>();
    const giveUp = (): void => resolve(undefined);
    const timer = this.#platform.clock.setTimer(this.#timing.renewDeadlineMillis / 2, giveUp);
    signal.addEventListener('abort', giveUp);
    try {
      // An attempt that is given up may still end either way; the next one reads what became of it.
      const outcome = await Promise.race([this.#attempt(), tooLate]);
      if (outcome === undefined) return false;
      this.#observe(outcome.lease);
      return outcome.held;
    } catch (error) {
      const lease = this.#options.name;
      if (error instanceof ApiError || error instanceof NetworkError)
        this.#platform.logger.debug('lease attempt failed', { lease, error: error.message });
      else this.#platform.containment.contain('background-task', error, { task: 'leader-election', lease });
      return false;
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', giveUp);
    }
  }

  async #attempt(): Promise<Outcome> {
    const { namespace, name, identity } = this.#options;
    if (this.#leading && isHeldBy(this.#observed, identity)) {
      try {
        return { held: true, lease: await this.#leases.update(this.#claim(this.#observed)) };
      } catch (error) {
        if (!isApiError(error, 'Conflict') && !isApiError(error, 'NotFound')) throw error;
      }
    }
    let lease: Lease;
    try {
      lease = await this.#leases.get(name, namespace, this.#isStandingBy ? { resourceVersion: '0' } : {});
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return { held: true, lease: await this.#create() };
    }
    if (!this.#mayTake(lease)) return { held: false, lease };
    return { held: true, lease: await this.#leases.update(this.#claim(lease)) };
  }

  /**
   * Whether another holder was lately seen to renew. Then a server's cache will do, which asks no quorum: a claim made of a stale record
   * fails, and a cache that stands still ends this by itself.
   */
  get #isStandingBy(): boolean {
    const sinceMillis = this.#platform.clock.monotonicMillis() - this.#observedAtMillis;
    return (
      this.#observed !== undefined &&
      !this.#mayTake(this.#observed) &&
      sinceMillis < this.#timing.renewDeadlineMillis / 2
    );
  }

  #mayTake(lease: Lease): boolean {
    const holder = lease.spec.holderIdentity ?? '';
    if (holder === '' || holder === this.#options.identity) return true;
    if (this.#observed === undefined || !isSameRecord(this.#observed, lease)) return false;
    const durationMillis = (lease.spec.leaseDurationSeconds ?? 0) * 1000;
    return this.#platform.clock.monotonicMillis() - this.#observedAtMillis >= durationMillis;
  }

  #observe(lease: Lease): void {
    if (this.#observed === undefined || !isSameRecord(this.#observed, lease)) {
      this.#observedAtMillis = this.#platform.clock.monotonicMillis();
    }
    this.#observed = lease;
  }

  async #create(): Promise<Lease> {
    const { namespace, name, identity } = this.#options;
    const now = this.#now();
    return this.#leases.create({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { namespace, name },
      spec: {
        holderIdentity: identity,
        leaseDurationSeconds: this.#leaseDurationSeconds,
        acquireTime: now,
        renewTime: now,
        leaseTransitions: 0,
      },
    });
  }

  /** The record with us as its holder; its resourceVersion makes the update fail if anyone was faster. */
  #claim(lease: Lease): Lease {
    const { identity } = this.#options;
    const now = this.#now();
    const ours = isHeldBy(lease, identity);
    const transitions = lease.spec.leaseTransitions ?? 0;
    return {
      ...lease,
      spec: {
        ...lease.spec,
        holderIdentity: identity,
        leaseDurationSeconds: this.#leaseDurationSeconds,
        acquireTime: ours ? (lease.spec.acquireTime ?? now) : now,
        renewTime: now,
        leaseTransitions: ours ? transitions : transitions + 1,
      },
    };
  }

  async #release(lease: Lease): Promise<void> {
    this.#platform.faults.reach('leader-elector.before-release');
    const now = this.#now();
    const free = { holderIdentity: '', leaseDurationSeconds: 1, acquireTime: now, renewTime: now };
    const release = (own: Lease): Promise<Lease> =>
      this.#leases.update({ ...own, spec: { ...own.spec, ...free } });
    try {
      try {
        this.#observed = await release(lease);
      } catch (error) {
        if (!isApiError(error, 'Conflict')) throw error;
        // A renewal that was under way when we stopped has got through. It was the last one.
        const { namespace, name, identity } = this.#options;
        this.#observed = await this.#leases.get(name, namespace);
        if (isHeldBy(this.#observed, identity)) this.#observed = await release(this.#observed);
      }
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      this.#platform.logger.info('could not release the lease', {
        lease: this.#options.name,
        error: error.message,
      });
    }
  }

  get #leaseDurationSeconds(): number {
    return Math.ceil(this.#timing.leaseDurationMillis / 1000);
  }

  #now(): string {
    return formatMicroTime(this.#platform.clock.wallMillis());
  }
}

function isHeldBy(lease: Lease | undefined, identity: string): lease is Lease {
  return lease?.spec.holderIdentity === identity;
}

function isSameRecord(a: Lease, b: Lease): boolean {
  return (
    a.spec.holderIdentity === b.spec.holderIdentity &&
    a.spec.renewTime === b.spec.renewTime &&
    a.spec.leaseTransitions === b.spec.leaseTransitions
  );
}
