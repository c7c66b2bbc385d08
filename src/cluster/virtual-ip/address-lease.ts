import { formatMicroTime } from '../../api/formats/time.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiClient, ResourceClient } from '../../client/api-client.ts';
import { leases } from '../../client/resources.ts';
import type { Platform } from '../../platform/platform.ts';

export const leaseNamespace = 'kube-system';
/** Shorter than other Leases, because clients fail until the address has moved. */
const leaseDurationSeconds = 2;
const requestMillisMax = 1000;
/** A Lease that has changed this recently is read from the server's cache, which needs no quorum. */
const cachedMillisMax = 1000;
/** Its value is the holder's identity, because a successor of an earlier release leaves the annotation in place. */
const fallbackAnnotation = 'drydock.dev/fallback-holder';

/**
 * The newest version of an address's Lease that this server has seen. The identity is the server's name, so that a
 * server that was killed resumes without waiting. The asynchronous methods reject like an API request.
 */
export class AddressLease {
  readonly #platform: Platform;
  readonly #leases: ResourceClient<Lease>;
  readonly #name: string;
  #newest: Lease | undefined;
  #changedAtMillis: number;
  #isMissing = false;

  constructor(platform: Platform, client: ApiClient, name: string) {
    this.#platform = platform;
    this.#leases = (client.withTimeout?.(requestMillisMax) ?? client).resource(leases);
    this.#name = name;
    this.#changedAtMillis = platform.clock.monotonicMillis();
  }

  get isLeader(): boolean {
    return this.holder === this.#platform.hostname;
  }

  get isVacant(): boolean {
    return this.holder === '';
  }

  /** Whether the holder has declared that it cannot serve the address's Services. */
  get hasFallbackHolder(): boolean {
    return !this.isVacant && this.#newest?.metadata.annotations?.[fallbackAnnotation] === this.holder;
  }

  /** The time since the Lease has expired or was released, by this server's clock. It is negative before that. */
  get overdueMillis(): number {
    const seconds = this.isVacant ? 0 : (this.#newest?.spec.leaseDurationSeconds ?? 0);
    return this.#ageMillis - seconds * 1000;
  }

  get holder(): string {
    return this.#newest?.spec.holderIdentity ?? '';
  }

  get #ageMillis(): number {
    return this.#platform.clock.monotonicMillis() - this.#changedAtMillis;
  }

  observe(lease: Lease): void {
    if (Number(lease.metadata.resourceVersion) <= Number(this.#newest?.metadata.resourceVersion ?? 0)) return;
    this.#newest = lease;
    this.#isMissing = false;
    this.#changedAtMillis = this.#platform.clock.monotonicMillis();
  }

  async read(isCached = this.#newest !== undefined && this.#ageMillis < cachedMillisMax): Promise<void> {
    try {
      this.observe(
        await this.#leases.get(this.#name, leaseNamespace, isCached ? { resourceVersion: '0' } : {}),
      );
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      if (!isCached) this.#isMissing = true;
    }
  }

  /** Acquires or renews the Lease, unless it has changed since it was last seen. */
  claim(isFallback: boolean): Promise<void> {
    return this.#write(this.#platform.hostname, isFallback);
  }

  async release(): Promise<void> {
    // The first write conflicts if the response to a renewal was lost.
    for (let attempt = 0; attempt < 2 && this.isLeader; attempt++) await this.#write('', false);
  }

  async #write(holderIdentity: string, isFallback: boolean): Promise<void> {
    const renewTime = formatMicroTime(this.#platform.clock.wallMillis());
    const stored = this.#isMissing ? undefined : this.#newest;
    const { acquireTime = renewTime, leaseTransitions = 0 } = stored?.spec ?? {};
    const isTakeover = stored !== undefined && !this.isLeader;
    const spec = {
      holderIdentity,
      leaseDurationSeconds,
      renewTime,
      acquireTime: isTakeover ? renewTime : acquireTime,
      leaseTransitions: leaseTransitions + (isTakeover ? 1 : 0),
    };
    const annotations = {
      ...stored?.metadata.annotations,
      [fallbackAnnotation]: isFallback ? holderIdentity : '',
    };
    const metadata = { namespace: leaseNamespace, name: this.#name, annotations };
    try {
      this.observe(
        stored === undefined
          ? await this.#leases.create({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec })
          : await this.#leases.update({ ...stored, metadata: { ...stored.metadata, ...metadata }, spec }),
      );
    } catch (error) {
      const reasons = ['Conflict', 'AlreadyExists', 'NotFound'] as const;
      if (!reasons.some((reason) => isApiError(error, reason))) throw error;
      await this.read(false);
    }
  }
}
