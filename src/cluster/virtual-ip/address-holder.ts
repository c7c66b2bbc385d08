/**
 * virtual-ip/ elects the server that has a virtual IP: that of the API, or an address of a load balancer.
 * docs/design/suspicion.md#virtual-ips explains the rules.
 */

import { ApiError } from '../../api/meta/status.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { LeaderElectionMetrics } from '../../client/client-metrics.ts';
import { runTogether } from '../../client/run-together.ts';
import { noSpaceError } from '../../etcd/errors.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { AddressGuard, type Holder } from './address-guard.ts';
import { AddressLease } from './address-lease.ts';

const renewMillis = 500;
const standbyMillis = 250;
const releasePollMillis = 100;
const surveyMillis = 1000;
/** The head start of the servers that can serve the address's Services. */
const fallbackDelayMillis = 1000;
/** A holder that still responds loses its Lease once it has not renewed for this long, while the store works. */
const overdueMillisMax = 10_000;
/** How long a server that failed to assign the address leaves the Lease to the others. */
const failurePauseMillis = 10_000;
/** A server without the Lease drops the address this often, because only then can it detect a second holder. */
const standInMillis = 30_000;
const refreshesPerLifetime = 5;

/** Another server's copy of the Lease. `silent` means that not even its kernel responds. */
export type PeerReport = Lease | 'no-lease' | 'silent';

/** An address, and what the election needs from the host. */
export interface AddressAdapters {
  readonly address: string;
  readonly leaseName: string;
  /** The kernel removes the address after this time, in case the server was killed or hangs. */
  readonly lifetimeSeconds: number;
  /** Assigns and announces the address. Resolves with false if that has failed. */
  assign(): Promise<boolean>;
  remove(): Promise<unknown>;
  isAssigned(): boolean;
  probe(): Promise<Holder>;
  /** Returns one report for each other server. */
  surveyPeers(): Promise<readonly PeerReport[]>;
  /** Whether this host can serve all Services on the address. */
  isPreferred(): boolean;
  /** Whether another server reports that its store member is stalled. */
  isStalled(server: string): Promise<boolean>;
  isStoreLeader(): Promise<boolean>;
}

/** Competes for an address. Unlike a LeaderElector, it keeps the address when it cannot renew its Lease. */
export class AddressHolder {
  readonly #platform: Platform;
  readonly #host: AddressAdapters;
  readonly #lease: AddressLease;
  readonly #guard: AddressGuard;
  readonly #changed: Wakeup;
  #wasWanted = false;
  #isStoreFailing = false;
  #storeFailedAtMillis = -Infinity;
  /** Whether the silent servers could form a quorum, and so may have elected another holder. */
  #isCutOff = false;
  #pausedUntilMillis = -Infinity;
  #standsInUntilMillis = -Infinity;

  constructor(platform: Platform, client: ApiClient, host: AddressAdapters) {
    this.#platform = platform;
    this.#host = host;
    this.#lease = new AddressLease(platform, client, host.leaseName);
    this.#guard = new AddressGuard(platform, host.address, () => host.probe());
    this.#changed = new Wakeup(platform.clock);
  }

  /** Runs until `signal` aborts, and then gives up the address and its Lease. */
  async run(signal: AbortSignal): Promise<void> {
    const electors = this.#platform.metrics?.group(LeaderElectionMetrics).electors;
    electors?.set(this.#host.leaseName, this.#lease);
    await runTogether(
      [(each) => this.#compete(each), (each) => this.#survey(each), (each) => this.#hold(each)],
      signal,
    );
    electors?.delete(this.#host.leaseName);
  }

  get #nowMillis(): number {
    return this.#platform.clock.monotonicMillis();
  }

  get #isAble(): boolean {
    return this.#nowMillis >= this.#pausedUntilMillis;
  }

  get #standsIn(): boolean {
    return this.#nowMillis < this.#standsInUntilMillis && this.#lease.overdueMillis >= 0;
  }

  get #isWanted(): boolean {
    return this.#isAble && !this.#isCutOff && (this.#lease.isLeader || this.#standsIn);
  }

  #notifyIfChanged(): void {
    if (this.#isWanted !== this.#wasWanted) this.#changed.notify();
  }

  async #compete(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    do {
      const failure = await failureOf(this.#attempt());
      this.#isStoreFailing = failure !== undefined;
      if (failure === undefined) this.#isCutOff = false;
      else this.#storeFailedAtMillis = this.#nowMillis;
      if (failure?.includes(noSpaceError().message) === true) await this.#standIn();
      this.#notifyIfChanged();
    } while (await clock.sleep(this.#lease.isLeader ? renewMillis : standbyMillis, signal));
    const error = await failureOf(this.#lease.release());
    if (error !== undefined)
      logger.info('could not release the lease', { lease: this.#host.leaseName, error });
  }

  async #attempt(): Promise<void> {
    const lease = this.#lease;
    if (!lease.isLeader) await lease.read();
    if (!this.#isAble) await lease.release();
    else if (lease.isLeader || (await this.#mayTake())) await lease.claim(!this.#host.isPreferred());
  }

  async #mayTake(): Promise<boolean> {
    const lease = this.#lease;
    const isPreferred = this.#host.isPreferred();
    if (isPreferred && lease.hasFallbackHolder) return true;
    if (lease.overdueMillis < (isPreferred ? 0 : fallbackDelayMillis)) return false;
    if (lease.isVacant || this.#standsIn) return true;
    const workingMillis = this.#nowMillis - this.#storeFailedAtMillis;
    if (Math.min(lease.overdueMillis, workingMillis) >= overdueMillisMax) return true;
    // A stalled holder keeps the address until this claim has succeeded, because all disks may be stalled.
    const hasFailed = (await this.#guard.isFree()) || (await this.#host.isStalled(lease.holder));
    // A survey may have found a newer Lease in the meantime.
    return hasFailed && lease.overdueMillis >= 0;
  }

  /** A full store rejects every claim. Its leader then replaces a lost holder, so that clients can delete objects. */
  async #standIn(): Promise<void> {
    if (this.#lease.isLeader || this.#host.isAssigned()) return;
    if (!(await this.#host.isStoreLeader()) || !(await this.#guard.isFree())) return;
    this.#standsInUntilMillis = this.#nowMillis + standInMillis;
    this.#platform.logger.info('assigning the virtual IP while the store is full', {
      address: this.#host.address,
    });
  }

  /** While this server cannot use the store, finds out from the others whether they can. */
  async #survey(signal: AbortSignal): Promise<void> {
    while (await this.#platform.clock.sleep(surveyMillis, signal)) {
      if (!this.#isStoreFailing) continue;
      const reports = await this.#host.surveyPeers();
      for (const report of reports) if (typeof report !== 'string') this.#lease.observe(report);
      const silentCount = reports.filter((report) => report === 'silent').length;
      this.#isCutOff = this.#isStoreFailing && silentCount > (reports.length + 1) / 2;
      this.#notifyIfChanged();
    }
  }

  /** Keeps the interface in line with the election. It never waits for the store. */
  async #hold(signal: AbortSignal): Promise<void> {
    const { logger } = this.#platform;
    const host = this.#host;
    const { address } = host;
    const refreshMillis = (host.lifetimeSeconds * 1000) / refreshesPerLifetime;
    for (let isHeld = false; isHeld || !signal.aborted;) {
      // The kernel may have removed the address during a pause of this process, so `isHeld` proves nothing.
      const isUsable = this.#isWanted && (host.isAssigned() || (await this.#guard.isFree()));
      this.#wasWanted = this.#isWanted && !signal.aborted;
      if (this.#wasWanted && isUsable) {
        if (!isHeld) logger.info('assigning the virtual IP', { address });
        isHeld = true;
        if (!(await host.assign())) this.#pausedUntilMillis = this.#nowMillis + failurePauseMillis;
      } else if (isHeld) {
        await host.remove();
        logger.info('released the virtual IP', { address });
        isHeld = false;
      }
      const awaitsRelease = this.#wasWanted && !isUsable && !this.#guard.isBlocked;
      await this.#changed.wait(awaitsRelease ? releasePollMillis : refreshMillis, signal);
    }
  }
}

/** Resolves with the message of a failed API request, or with undefined after a success. */
async function failureOf(request: Promise<void>): Promise<string | undefined> {
  try {
    await request;
    return undefined;
  } catch (error) {
    if (error instanceof ApiError || error instanceof NetworkError) return error.message;
    throw error;
  }
}
