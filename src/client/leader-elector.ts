import { fencingTokenOf } from '../api/meta/fencing-token.ts';
import type { FencingToken } from '../api/meta/fencing-token.ts';
import { assert, must } from '../base/assert.ts';
import { ApiError, isApiError } from '../api/meta/status.ts';
import { formatMicroTime } from '../api/formats/time.ts';
import type { Lease } from '../api/types/coordination.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import type { Wakeup } from '../platform/wakeup.ts';
import type { ApiClient, ResourceClient } from './api-client.ts';
import { LeaderElectionMetrics } from './client-metrics.ts';
import { leases } from './resources.ts';

export interface LeaderElectionTiming {
  /** How long a candidate must observe the lease unchanged, by its own clock, before taking it over. */
  readonly leaseDurationMillis: number;
  /** How long after its last renewal a leader stops leading. Must be less than the lease duration. */
  readonly renewDeadlineMillis: number;
  readonly retryPeriodMillis: number;
}

/** Kubernetes' defaults. */
export const defaultLeaderElectionTiming: LeaderElectionTiming = {
  leaseDurationMillis: 15_000,
  renewDeadlineMillis: 10_000,
  retryPeriodMillis: 2_000,
};

/** Lets a candidate take a lease before it expires, if its holder is lost and has fenced all its writes. */
export interface EarlyTakeover {
  isLost(holder: string): boolean;
  /** Notified when a holder may have been lost. */
  readonly wakeup: Wakeup;
}

/** Its value is the holder's identity, because a successor that is not fenced leaves the annotation in place. */
const fencedHolderAnnotation = 'drydock.dev/fenced-holder';

export interface LeaderElectorOptions {
  readonly namespace: string;
  readonly name: string;
  /**
   * The holder identity. It must be unique per process lifetime, so that a restarted process does not assume
   * that it still leads.
   */
  readonly identity: string;
  readonly timing?: LeaderElectionTiming;
  /** Setting it declares that all writes of this candidate carry the fencing token. */
  readonly takeover?: EarlyTakeover | undefined;
  /** While it returns false, the candidate gives up the lease and does not campaign. */
  readonly mayLead?: (() => boolean) | undefined;
}

export interface LeaderCallbacks {
  /**
   * Does the leader's work until `signal` aborts, and resolves once it has stopped. Its writes should carry
   * `token`.
   */
  onStartedLeading(signal: AbortSignal, token: FencingToken): Promise<void>;
  onStoppedLeading?(): void;
}

/** The lease that an attempt observed, and whether we now hold it. */
interface Outcome {
  readonly held: boolean;
  readonly lease: Lease;
}

export const retryJitter = 1.2;
const leaseTimeoutMillisMin = 1000;

/**
 * Elects one leader at a time with a Lease (client-go's leaderelection). It never compares the clocks of
 * different hosts. A candidate waits until it has observed the lease unchanged for the lease duration, and a
 * leader measures its deadline from before it sent its last renewal. The leader therefore stops before
 * another takes over, provided that the clocks run at nearly the same rate. Only with `takeover` can two
 * leaders overlap, and the API server then rejects the writes of the earlier one.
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
    platform.metrics?.group(LeaderElectionMetrics).electors.set(options.name, this);
    this.#timing = options.timing ?? defaultLeaderElectionTiming;
    const { leaseDurationMillis, renewDeadlineMillis, retryPeriodMillis } = this.#timing;
    // As in client-go, a request that hangs must leave time for a second one before the deadline.
    const timeoutMillis = Math.max(leaseTimeoutMillisMin, renewDeadlineMillis / 2);
    this.#leases = (client.withTimeout?.(timeoutMillis) ?? client).resource(leases);
    assert(
      renewDeadlineMillis < leaseDurationMillis,
      'the renew deadline must be less than the lease duration',
    );
    assert(
      retryPeriodMillis * retryJitter < renewDeadlineMillis,
      'the jittered retry period must be less than the renew deadline',
    );
  }

  get isLeader(): boolean {
    return this.#leading;
  }

  /**
   * Acquires leadership, leads once, and resolves when leadership is lost, the work ends or `signal` aborts.
   * It then releases the lease, so that a successor need not wait.
   */
  async run(callbacks: LeaderCallbacks, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    const { renewDeadlineMillis } = this.#timing;
    const logFields = { lease: this.#options.name, identity: this.#options.identity };
    while (!signal.aborted) {
      const sentAtMillis = clock.monotonicMillis();
      const held = this.#options.mayLead?.() !== false && (await this.#tryAcquireOrRenew(signal));
      if (held && clock.monotonicMillis() - sentAtMillis < renewDeadlineMillis) {
        this.#platform.faults.reach('leader-elector.acquired');
        logger.info('became the leader', logFields);
        await this.#lead(callbacks, sentAtMillis, signal);
        logger.info('stopped leading', logFields);
        return;
      }
      const delayMillis = this.#timing.retryPeriodMillis * (1 + retryJitter * this.#platform.random.float());
      await (this.#options.takeover?.wakeup.wait(delayMillis, signal) ?? clock.sleep(delayMillis, signal));
    }
  }

  async #lead(callbacks: LeaderCallbacks, acquiredAtMillis: number, signal: AbortSignal): Promise<void> {
    const leading = new AbortController();
    const stop = (): void => leading.abort();
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop);
    const token = fencingTokenOf(must(this.#observed, 'a leader must have observed the lease'));
    this.#leading = true;
    leading.signal.addEventListener('abort', () => {
      this.#leading = false;
    });
    try {
      const work = callbacks.onStartedLeading(leading.signal, token).finally(stop);
      await Promise.all([work, this.#renew(leading, token, acquiredAtMillis)]);
    } finally {
      signal.removeEventListener('abort', stop);
      callbacks.onStoppedLeading?.();
    }
    // The work has stopped, so the next leader may start immediately.
    if (isHeldBy(this.#observed, this.#options.identity)) await this.#release(this.#observed);
  }

  /**
   * Renews the lease until `leading` aborts. Aborts it if the deadline passes, another holder is observed or
   * the lease was recreated.
   */
  async #renew(leading: AbortController, token: FencingToken, acquiredAtMillis: number): Promise<void> {
    const { clock } = this.#platform;
    const { renewDeadlineMillis, retryPeriodMillis } = this.#timing;
    const deadline = (sentAtMillis: number) =>
      clock.setTimer(Math.max(0, sentAtMillis + renewDeadlineMillis - clock.monotonicMillis()), () =>
        leading.abort(),
      );
    let timer = deadline(acquiredAtMillis);
    while (await clock.sleep(retryPeriodMillis, leading.signal)) {
      if (this.#options.mayLead?.() === false) {
        leading.abort();
        break;
      }
      const sentAtMillis = clock.monotonicMillis();
      const held = await this.#tryAcquireOrRenew(leading.signal);
      if (held) {
        timer.cancel();
        timer = deadline(sentAtMillis);
      }
      if (this.#observed !== undefined && fencingTokenOf(this.#observed) !== token) leading.abort();
    }
    timer.cancel();
  }

  /** Makes one attempt, limited to half the deadline so that a dead server leaves time for a second one. */
  async #tryAcquireOrRenew(signal: AbortSignal): Promise<boolean> {
    const { promise: timedOut, resolve } = Promise.withResolvers<undefined>();
    const abandon = (): void => resolve(undefined);
    const timer = this.#platform.clock.setTimer(this.#timing.renewDeadlineMillis / 2, abandon);
    signal.addEventListener('abort', abandon);
    try {
      // An abandoned attempt may still succeed or fail. The next attempt reads the result.
      const outcome = await Promise.race([this.#attempt(), timedOut]);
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
      signal.removeEventListener('abort', abandon);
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
   * Whether another holder has renewed recently. The lease can then be read from the server's cache, which
   * needs no quorum. An update based on a stale lease fails, and a stale cache eventually makes this false.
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
    const isFenced = lease.metadata.annotations?.[fencedHolderAnnotation] === holder;
    if (isFenced && this.#options.takeover?.isLost(holder) === true) return true;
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
      metadata: { namespace, name, ...this.#declareFencing() },
      spec: {
        holderIdentity: identity,
        leaseDurationSeconds: this.#leaseDurationSeconds,
        acquireTime: now,
        renewTime: now,
        leaseTransitions: 0,
      },
    });
  }

  /**
   * Returns the lease with us as its holder. Its resourceVersion makes the update fail if another candidate
   * was faster.
   */
  #claim(lease: Lease): Lease {
    const { identity } = this.#options;
    const now = this.#now();
    const ours = isHeldBy(lease, identity);
    const transitions = lease.spec.leaseTransitions ?? 0;
    return {
      ...lease,
      metadata: { ...lease.metadata, ...this.#declareFencing(lease) },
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

  #declareFencing(lease?: Lease): Pick<Lease['metadata'], 'annotations'> {
    const { takeover, identity } = this.#options;
    if (takeover === undefined) return {};
    return { annotations: { ...lease?.metadata.annotations, [fencedHolderAnnotation]: identity } };
  }

  async #release(lease: Lease): Promise<void> {
    this.#platform.faults.reach('leader-elector.before-release');
    const now = this.#now();
    const free = { holderIdentity: '', leaseDurationSeconds: 1, acquireTime: now, renewTime: now };
    const release = (own: Lease): Promise<Lease> =>
      this.#leases.update({ ...own, spec: { ...own.spec, ...free } });
    try {
      try {
        this.#observe(await release(lease));
      } catch (error) {
        if (!isApiError(error, 'Conflict')) throw error;
        // Either our last renewal was still in flight when we stopped, or a successor has taken over.
        const { namespace, name, identity } = this.#options;
        this.#observe(await this.#leases.get(name, namespace));
        if (isHeldBy(this.#observed, identity)) this.#observe(await release(this.#observed));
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
