/**
 * Decides whether this server has the API's virtual IP. docs/design/virtual-ips.md explains the rules.
 *
 * Invariants:
 * - The address is assigned only after a probe has found it silent, whatever its Lease states.
 * - A failing store alone does not remove it. Only a successor, a lost link or the silence of the peers does.
 * - The loop that configures the host never waits for the store.
 */

import type { Lease } from '../../api/types/coordination.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { LeaderElectionMetrics } from '../../client/client-metrics.ts';
import type { Informer } from '../../client/informer.ts';
import { leases } from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import { createInformer } from '../../client/shared-informer.ts';
import { noSpaceError } from '../../etcd/errors.ts';
import { clockRemedy } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { AddressGuard } from './address-guard.ts';
import {
  announceMillisMax,
  announceMillisMin,
  failurePauseMillis,
  peerResponseMillisMax,
  type AddressHost,
  type PeerReport,
} from './address-host.ts';
import {
  AddressLeases,
  apiLeaseName,
  failureOf,
  leaseNamespace,
  renewMillis,
  standbyRenewMillis,
  type AddressRecord,
} from './address-leases.ts';
import { headStartMillis, impairedMillisMin, rankOf, ranks, reportFaults, type Rank } from './fitness.ts';

const component = 'virtual IPs';
/** The interval while the address is about to move. It is short, because clients fail until then. */
const hurriedMillis = 200;
/**
 * A holder that still responds loses the address once it has not renewed for this long, while the store
 * works. It is five times a Lease's duration, because a late renewal may only show a busy host.
 */
const overdueMillisMax = 10_000;
/** Slow peers count as silent after this time, because a link may also drop only their large responses. */
const slowMillisMax = 30_000;
/** A server without the Lease drops the address this often, because only then can it detect a second holder. */
const standInMillis = 30_000;
/** A holder assigns the address again this often, so that a few late passes do not outlast its lifetime. */
const heldRefreshMillis = 1000;
/** A host without the address is configured this often, because that tests its gateways. */
const idleRefreshMillis = 2000;

export class AddressManager {
  readonly #platform: Platform;
  readonly #host: AddressHost;
  readonly #address: string;
  readonly #guard: AddressGuard;
  readonly #leases: AddressLeases;
  readonly #informer: Informer<Lease>;
  readonly #wakeups: Readonly<Record<'claims' | 'survey' | 'host', Wakeup>>;
  readonly #startedAtMillis: number;
  #rank: Rank = ranks.unable;
  /** When this server's rank last was no better than the holder's. */
  #outrankedAtMillis: number;
  #standsInUntilMillis = -Infinity;
  #announcements = 0;
  #announceAtMillis = -Infinity;
  #isHeld = false;
  /** Whether the address was wanted when the host was last configured or probed. */
  #wasWanted = false;
  #isStoreFailing = true;
  #storeFailedAtMillis = -Infinity;
  #storeWorkedAtMillis = -Infinity;
  /** Whether the silent servers could form a quorum, and so may have chosen another holder. */
  #isCutOff = false;
  #pausedUntilMillis = -Infinity;
  /** The host's hardware addresses at the last inspection. */
  #macs: readonly string[] = [];

  constructor(platform: Platform, client: ApiClient, host: AddressHost, address: string) {
    const { clock } = platform;
    this.#platform = platform;
    this.#host = host;
    this.#address = address;
    this.#guard = new AddressGuard(platform, address);
    this.#leases = new AddressLeases(platform, client);
    this.#informer = createInformer(client, platform, leases, { namespace: leaseNamespace });
    this.#wakeups = { claims: new Wakeup(clock), survey: new Wakeup(clock), host: new Wakeup(clock) };
    this.#startedAtMillis = this.#outrankedAtMillis = this.#nowMillis;
  }

  /** Call this when the host's faults may have changed. */
  notify(): void {
    this.#wakeups.claims.notify();
  }

  /** Runs until `signal` aborts, and then gives up the address and its Lease. */
  async run(signal: AbortSignal): Promise<void> {
    const observe = (lease: Lease): void => this.#observe(lease);
    this.#informer.addHandler({
      added: observe,
      updated: (_before, lease) => observe(lease),
      deleted: (lease) => this.#leases.forget(lease),
    });
    const electors = this.#platform.metrics?.group(LeaderElectionMetrics).electors;
    const isOwn = (): boolean => this.#isOwn;
    electors?.set(apiLeaseName, {
      get isLeader() {
        return isOwn();
      },
    });
    await runTogether(
      [
        (each) => this.#informer.run(each),
        (each) => this.#keepClaiming(each),
        (each) => this.#keepSurveying(each),
        (each) => this.#keepConfiguring(each),
      ],
      signal,
    );
    electors?.delete(apiLeaseName);
    this.#platform.lastingErrors?.clear(component);
  }

  get #nowMillis(): number {
    return this.#platform.clock.monotonicMillis();
  }

  get #record(): AddressRecord {
    return this.#leases.recordOf(apiLeaseName);
  }

  get #isOwn(): boolean {
    return this.#record.holder === this.#platform.hostname;
  }

  get #standsIn(): boolean {
    return this.#nowMillis < this.#standsInUntilMillis && this.#record.overdueMillis >= 0;
  }

  get #isWanted(): boolean {
    return !this.#isCutOff && this.#rank !== ranks.unable && (this.#isOwn || this.#standsIn);
  }

  /** Whether this server lacks the Lease, but could assign the address. */
  get #isStandby(): boolean {
    return this.#rank !== ranks.unable && !this.#isOwn;
  }

  /** Whether this server is a standby, and the holder is absent or overdue. */
  get #isOrphan(): boolean {
    return this.#isStandby && this.#record.overdueMillis >= 0;
  }

  #observe(lease: Lease): void {
    if (!this.#leases.observe(lease)) return;
    this.#wakeups.claims.notify();
    this.#notifyHost();
  }

  #notifyHost(): void {
    if (this.#isWanted !== this.#wasWanted) this.#wakeups.host.notify();
  }

  async #keepClaiming(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.#updateRank();
      const failure = await failureOf(this.#updateLeases());
      this.#isStoreFailing = failure !== undefined;
      if (failure === undefined) [this.#isCutOff, this.#storeWorkedAtMillis] = [false, this.#nowMillis];
      else {
        this.#storeFailedAtMillis = this.#nowMillis;
        this.#wakeups.survey.notify();
        if (failure.includes(noSpaceError().message)) await this.#standIn();
      }
      this.#notifyHost();
      await this.#wakeups.claims.wait(this.#millisUntilPass(), signal);
    }
    const error = await failureOf(this.#leases.release(apiLeaseName));
    if (error !== undefined)
      this.#platform.logger.info('could not release the lease', { lease: apiLeaseName, error });
  }

  #millisUntilPass(): number {
    if (this.#isStoreFailing) return hurriedMillis;
    const untilOverdueMillis = this.#isStandby ? -this.#record.overdueMillis : Infinity;
    return Math.max(hurriedMillis, Math.min(renewMillis, untilOverdueMillis));
  }

  /** Inspects the host, and reports the causes of its rank. */
  #updateRank(): void {
    const { macs, faultsOf } = this.#host.inspect();
    const cause = this.#leases.clocks.findFault();
    const faults = faultsOf(this.#address).concat(
      cause === undefined
        ? []
        : { rank: ranks.impaired, report: { object: 'clock', cause, remedy: clockRemedy } },
    );
    const rank = this.#nowMillis < this.#pausedUntilMillis ? ranks.unable : rankOf(faults);
    // Neighbors may have missed the announcements during a fault, or have an outdated hardware address.
    if (rank < this.#rank || macs.join() !== this.#macs.join()) this.#restartAnnouncements();
    [this.#rank, this.#macs] = [rank, macs];
    if (rank >= this.#record.rank) this.#outrankedAtMillis = this.#nowMillis;
    reportFaults(this.#platform, component, faults);
    this.#notifyHost();
  }

  #restartAnnouncements(): void {
    [this.#announcements, this.#announceAtMillis] = [0, -Infinity];
  }

  async #updateLeases(): Promise<void> {
    const isInDoubt = this.#isStoreFailing || this.#isOrphan;
    if (isInDoubt || this.#leases.isBehind(this.#informer.lister, renewMillis / 2))
      await this.#leases.refresh();
    // Only its own writes show a server that an overdue holder could have renewed.
    await this.#leases.renew(this.#macs, isInDoubt || this.#isOwn ? renewMillis / 2 : standbyRenewMillis);
    const isTaken = await this.#decideToTake();
    if (isTaken || (this.#isOwn && this.#record.rank !== this.#rank))
      await this.#leases.claim(apiLeaseName, { rank: this.#rank, isOccupied: false });
    // In the data of 0.6.0, servers hold the Leases of load balancers, which their renewals would keep valid.
    for (const name of this.#leases.listOwn()) if (name !== apiLeaseName) await this.#leases.release(name);
  }

  async #decideToTake(): Promise<boolean> {
    if (!this.#isOrphan || this.#mayTake(false) || !this.#mayTake(true)) return this.#mayTake(false);
    const { holder } = this.#record;
    // A stalled holder keeps the address until this claim has succeeded, because all disks may be stalled.
    const hasFailed = (await this.#isFree()) || (await this.#host.isStalled(holder));
    // The Lease may have changed in the meantime.
    return this.#mayTake(hasFailed && this.#record.holder === holder);
  }

  #mayTake(hasHolderFailed: boolean): boolean {
    if (!this.#isStandby) return false;
    const { holder, rank, overdueMillis } = this.#record;
    const nowMillis = this.#nowMillis;
    const isFitter = holder !== '' && this.#rank < rank;
    // A holder could not withdraw its rank while the store failed.
    const fitterMillis = nowMillis - Math.max(this.#outrankedAtMillis, this.#storeFailedAtMillis);
    if (isFitter && (rank !== ranks.impaired || fitterMillis >= impairedMillisMin)) return true;
    if (Math.min(overdueMillis, nowMillis - this.#startedAtMillis) < this.#rank * headStartMillis)
      return false;
    if (holder === '' || hasHolderFailed || this.#standsIn) return true;
    return Math.min(overdueMillis, nowMillis - this.#storeFailedAtMillis) >= overdueMillisMax;
  }

  async #isFree(): Promise<boolean> {
    const peerMacs = this.#host.listPeers().flatMap((peer) => this.#leases.macsOf(peer) ?? []);
    return this.#guard.admits(await this.#host.probe(this.#address, peerMacs));
  }

  /** A full store rejects every claim. Its leader then replaces a lost holder, so that clients can delete objects. */
  async #standIn(): Promise<void> {
    if (!this.#isOrphan || this.#isHeld || !(await this.#host.isStoreLeader()) || !(await this.#isFree()))
      return;
    this.#standsInUntilMillis = this.#nowMillis + standInMillis;
    this.#platform.logger.info('assigning the virtual IP while the store is full', {
      address: this.#address,
    });
  }

  /** While this server cannot use the store, finds out from the others whether they can. */
  async #keepSurveying(signal: AbortSignal): Promise<void> {
    const survey = async (peer: string): Promise<PeerReport> => {
      const report = await this.#host.survey(peer);
      if (typeof report !== 'string') for (const lease of report) this.#observe(lease);
      return report;
    };
    /** When the peers that did not respond last were too few for a quorum. */
    let connectedAtMillis = -Infinity;
    const { clock } = this.#platform;
    do {
      await this.#wakeups.survey.wait(Infinity, signal);
      if (signal.aborted || !this.#isStoreFailing || !(this.#isOwn || this.#isHeld)) continue;
      const [startMillis, peers] = [this.#nowMillis, this.#host.listPeers()];
      const reports = await Promise.all(peers.map(survey));
      // After a stall of this process, the responses may be waiting in its sockets.
      const hasStalled = this.#nowMillis - startMillis > peerResponseMillisMax + renewMillis;
      if (hasStalled || this.#storeWorkedAtMillis > startMillis) continue;
      const isQuorum = (...kinds: readonly PeerReport[]): boolean =>
        reports.filter((report) => kinds.includes(report)).length > (peers.length + 1) / 2;
      if (!isQuorum('silent', 'slow')) connectedAtMillis = this.#nowMillis;
      const slowMillis =
        this.#nowMillis - Math.max(connectedAtMillis, this.#storeWorkedAtMillis, this.#startedAtMillis);
      this.#isCutOff = isQuorum('silent') || slowMillis > slowMillisMax;
      this.#notifyHost();
    } while (await clock.sleep(renewMillis, signal));
  }

  async #keepConfiguring(signal: AbortSignal): Promise<void> {
    // The kernel may have removed the address during a pause of this process, so `#isHeld` proves nothing.
    const isAssigned = (): boolean => this.#host.inspect().assigned.has(this.#address);
    let configuredAtMillis = -Infinity;
    while (!signal.aborted || this.#isHeld) {
      this.#wasWanted = !signal.aborted && this.#isWanted;
      const isMissing = this.#wasWanted && !isAssigned();
      const isFree = isMissing && (await this.#isFree());
      const isHeld = !signal.aborted && this.#isWanted && (isFree || isAssigned());
      const refreshMillis = isHeld ? heldRefreshMillis : idleRefreshMillis;
      if (isHeld !== this.#isHeld || isFree || this.#nowMillis >= configuredAtMillis + refreshMillis) {
        configuredAtMillis = this.#nowMillis;
        await this.#configure(isHeld, isFree);
      }
      const awaitsRelease = isMissing && !isFree && !this.#guard.isBlocked;
      const untilRefreshMillis = configuredAtMillis + refreshMillis - this.#nowMillis;
      await this.#wakeups.host.wait(awaitsRelease ? hurriedMillis : untilRefreshMillis, signal);
    }
  }

  async #configure(isHeld: boolean, isFree: boolean): Promise<void> {
    const [{ logger }, address, wasHeld] = [this.#platform, this.#address, this.#isHeld];
    if (isHeld && (isFree || !wasHeld)) {
      logger.info('assigning the virtual IP', { address });
      this.#restartAnnouncements();
    }
    const announces = isHeld && this.#announceAtMillis <= this.#nowMillis;
    if (announces)
      this.#announceAtMillis =
        this.#nowMillis + exponentialDelayMillis(announceMillisMin, announceMillisMax, this.#announcements++);
    this.#isHeld = isHeld;
    if (!(await this.#host.configure(isHeld ? [address] : [], announces ? [address] : [])) && isHeld)
      this.#pausedUntilMillis = this.#nowMillis + failurePauseMillis;
    if (wasHeld && !isHeld)
      logger.info('released the virtual IP', {
        address,
        holder: this.#record.holder,
        isCutOff: this.#isCutOff,
      });
  }
}
