/**
 * The Leases through which the servers share their addresses. Each server and each keeper renews one Lease of its own,
 * however many addresses it has. An address's Lease only records its holder, and changes by compare-and-swap.
 *
 * Invariants:
 * - The cache never goes back to an older version, whether a write, the watch or another server supplies it.
 * - Ages come from this server's monotonic clock.
 */

import { formatMicroTime } from '../../api/formats/time.ts';
import { ApiError, isApiError } from '../../api/meta/status.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiClient, ResourceClient } from '../../client/api-client.ts';
import type { Informer } from '../../client/informer.ts';
import { leases } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { PeerClocks } from '../clocks/peer-clocks.ts';
import { ranks, type Rank } from './fitness.ts';

export const leaseNamespace = 'kube-system';
export const apiLeaseName = 'drydock-virtual-ip';
const serverLeasePrefix = 'drydock-addresses-';
const keeperSuffix = '.keeper';
/** The interval of a holder's renewals. It is half of a Lease's duration. */
export const renewMillis = 1000;
/** Without addresses, a renewal only shows the host's clock and its hardware addresses. */
export const standbyRenewMillis = 5000;
/** Shorter than other Leases, because clients fail until the address has moved. */
const leaseDurationSeconds = 2;
/** Half of a Lease's duration, which leaves time for a second attempt. */
const requestMillisMax = 1000;
/** These two name the holder, because a release of the Lease leaves them in place. */
const rankAnnotation = 'drydock.dev/holder-rank';
const occupiedAnnotation = 'drydock.dev/occupied';
const macsAnnotation = 'drydock.dev/hardware-addresses';

/** What a holder declares in an address's Lease. */
export interface Claim {
  readonly rank: Rank;
  /** Whether a machine outside the cluster keeps responding at the address. */
  readonly isOccupied: boolean;
}

export interface AddressRecord extends Claim {
  /** Empty if the address has no holder. */
  readonly holder: string;
  /** The time since the Lease was last written. It is infinite if there is none. */
  readonly ageMillis: number;
  /** The time since the holder's renewal was due, or since the release. It is negative before that. */
  readonly overdueMillis: number;
}

/** The identity follows from the server's name, so that a restarted process resumes at once. Writes reject like any request. */
export class AddressLeases {
  readonly clocks: PeerClocks;
  readonly #platform: Platform;
  readonly #identity: string;
  readonly #leases: ResourceClient<Lease>;
  readonly #seen = new Map<string, { readonly lease: Lease; readonly atMillis: number }>();

  constructor(platform: Platform, client: ApiClient, identity = platform.hostname) {
    this.#platform = platform;
    this.#identity = identity;
    this.#leases = (client.withTimeout?.(requestMillisMax) ?? client).resource(leases);
    this.clocks = new PeerClocks(platform.clock);
  }

  /** Returns whether the Lease concerns an address, and is more than a renewal. */
  observe(lease: Lease): boolean {
    const { name, resourceVersion } = lease.metadata;
    const isOfServer = name.startsWith(serverLeasePrefix);
    if (!isOfServer && !name.startsWith(apiLeaseName)) return false;
    const before = this.#seen.get(name)?.lease;
    if (Number(resourceVersion) <= Number(before?.metadata.resourceVersion ?? 0)) return false;
    this.#seen.set(name, { lease, atMillis: this.#platform.clock.monotonicMillis() });
    // The first version that a server sees can be of any age. A keeper has the clock of its server.
    const isOfPeer = isOfServer && holderOf(lease) !== this.#identity && !name.endsWith(keeperSuffix);
    if (isOfPeer && before !== undefined)
      this.clocks.record(holderOf(lease), Date.parse(lease.spec.renewTime ?? ''));
    return !isOfServer && (holderOf(lease) !== holderOf(before) || rankOf(lease) !== rankOf(before));
  }

  forget({ metadata: { name, uid } }: Lease): void {
    if (this.#seen.get(name)?.lease.metadata.uid === uid) this.#seen.delete(name);
  }

  /** Reads all Leases from a quorum, because a watch that lags makes a holder look overdue. */
  async refresh(): Promise<void> {
    for (const lease of (await this.#leases.list({ namespace: leaseNamespace })).items) this.observe(lease);
  }

  /** Whether a watch still lacks this server's renewal after `millis`, and so could miss a successor too. */
  isBehind(watched: Informer<Lease>['lister'], millis: number): boolean {
    const name = serverLeasePrefix + this.#identity;
    const [written, received] = [this.#seen.get(name)?.lease, watched.get(`${leaseNamespace}/${name}`)];
    return (
      this.#ageOf(name) >= millis && written?.metadata.resourceVersion !== received?.metadata.resourceVersion
    );
  }

  recordOf(name: string): AddressRecord {
    const lease = this.#seen.get(name)?.lease;
    const [holder, ageMillis] = [holderOf(lease), this.#ageOf(name)];
    const silenceMillis = Math.min(ageMillis, this.#ageOf(serverLeasePrefix + holder));
    return {
      holder,
      ageMillis,
      overdueMillis: holder === '' ? ageMillis : silenceMillis - leaseDurationSeconds * 1000,
      rank: rankOf(lease),
      isOccupied: holder !== '' && lease?.metadata.annotations?.[occupiedAnnotation] === holder,
    };
  }

  /** Returns the names of the address Leases that this server holds. */
  listOwn(): readonly string[] {
    return [...this.#seen]
      .filter(([name, { lease }]) => name.startsWith(apiLeaseName) && holderOf(lease) === this.#identity)
      .map(([name]) => name);
  }

  /** Returns undefined for a server that has published none. */
  macsOf(server: string): readonly string[] | undefined {
    return this.#seen
      .get(serverLeasePrefix + server)
      ?.lease.metadata.annotations?.[macsAnnotation]?.split(',');
  }

  /** Returns undefined unless a Lease has the hardware address. The age is infinite unless a keeper's has it. */
  findKeeperAgeMillis(mac: string): number | undefined {
    const names = [...this.#seen.keys()].filter(
      (name) =>
        name.startsWith(serverLeasePrefix) &&
        this.macsOf(name.slice(serverLeasePrefix.length))?.includes(mac),
    );
    if (names.length === 0) return undefined;
    const ages = names.filter((name) => name.endsWith(keeperSuffix)).map((name) => this.#ageOf(name));
    return Math.min(...ages);
  }

  /** Renews this server's Lease, unless it is younger than `ageMillisMax`. */
  async renew(macs: readonly string[], ageMillisMax: number): Promise<void> {
    const identity = this.#identity;
    const name = serverLeasePrefix + identity;
    if (this.#ageOf(name) >= ageMillisMax)
      await this.#write(name, identity, { [macsAnnotation]: macs.join(',') });
  }

  /** Acquires or updates an address's Lease, unless it has changed since it was last seen. */
  claim(name: string, { rank, isOccupied }: Claim): Promise<void> {
    const identity = this.#identity;
    return this.#write(name, identity, {
      [rankAnnotation]: `${identity} ${rank}`,
      [occupiedAnnotation]: isOccupied ? identity : '',
    });
  }

  async release(name: string): Promise<void> {
    // The first write conflicts if the response to an earlier one was lost.
    for (let attempt = 0; attempt < 2 && this.recordOf(name).holder === this.#identity; attempt++)
      await this.#write(name, '', {});
  }

  #ageOf(name: string): number {
    return this.#platform.clock.monotonicMillis() - (this.#seen.get(name)?.atMillis ?? -Infinity);
  }

  async #write(name: string, holderIdentity: string, changed: Record<string, string>): Promise<void> {
    const renewTime = formatMicroTime(this.#platform.clock.wallMillis());
    const stored = this.#seen.get(name)?.lease;
    const { acquireTime = renewTime, leaseTransitions = 0 } = stored?.spec ?? {};
    const isTakeover = stored !== undefined && holderOf(stored) !== this.#identity;
    const spec = {
      holderIdentity,
      leaseDurationSeconds,
      renewTime,
      acquireTime: isTakeover ? renewTime : acquireTime,
      leaseTransitions: leaseTransitions + (isTakeover ? 1 : 0),
    };
    const annotations = { ...stored?.metadata.annotations, ...changed };
    const metadata = { namespace: leaseNamespace, name, annotations };
    try {
      this.observe(
        stored === undefined
          ? await this.#leases.create({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec })
          : await this.#leases.update({ ...stored, metadata: { ...stored.metadata, ...metadata }, spec }),
      );
    } catch (error) {
      if (stored !== undefined && isApiError(error, 'NotFound')) return this.forget(stored);
      if (!isApiError(error, 'Conflict') && !isApiError(error, 'AlreadyExists')) throw error;
      this.observe(await this.#leases.get(name, leaseNamespace));
    }
  }
}

export function keeperIdentityOf(server: string): string {
  return server + keeperSuffix;
}

/** Resolves with the message of a failed API request, or with undefined after a success. */
export async function failureOf(request: Promise<void>): Promise<string | undefined> {
  try {
    await request;
    return undefined;
  } catch (error) {
    if (error instanceof ApiError || error instanceof NetworkError) return error.message;
    throw error;
  }
}

function holderOf(lease: Lease | undefined): string {
  return lease?.spec.holderIdentity ?? '';
}

function rankOf(lease: Lease | undefined): Rank {
  const declared = lease?.metadata.annotations?.[rankAnnotation];
  return Object.values(ranks).find((rank) => declared === `${holderOf(lease)} ${rank}`) ?? ranks.fit;
}
