/**
 * Decides which virtual IPs this server has: that of the API, and those of load balancers. One manager serves all of
 * them, so an idle server's work does not grow with their number. docs/design/virtual-ips.md explains the rules.
 *
 * Invariants:
 * - An address is assigned only after a probe has found it silent, whatever its Lease states.
 * - A failing store alone removes no address. Only a successor, a lost link or the silence of the peers does.
 * - The loop that configures the host never waits for the store.
 */

import { ApiError } from '../../api/meta/status.ts';
import type { Lease } from '../../api/types/coordination.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { LeaderElectionMetrics } from '../../client/client-metrics.ts';
import type { Informer } from '../../client/informer.ts';
import { leases } from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import { createInformer } from '../../client/shared-informer.ts';
import { noSpaceError } from '../../etcd/errors.ts';
import { clockRemedy, NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { AddressGuard } from './address-guard.ts';
import { peerResponseMillisMax, type AddressHost, type VirtualAddress } from './address-host.ts';
import { AddressLeases, leaseNamespace, type AddressRecord } from './address-leases.ts';
import { ranks, type Rank } from './fitness.ts';

const component = 'virtual IPs';
/**
 * The interval of a holder's renewals, and of the inspections of the host. It is half of a Lease's duration.
 */
const passMillis = 1000;
/** The interval while an address is about to move. It is short, because clients fail until then. */
const hurriedMillis = 200;
/** A server without addresses renews only to show its clock and its hardware addresses. */
const standbyRenewMillis = 5000;
/**
 * The head start of a server over those of the next rank, when an address has no holder. It covers two
 * hurried passes, so that the address moves only once.
 */
const headStartMillis = 500;
/** Servers notice a common fault, and its end, up to this far apart. The address must not move in between. */
const impairedMillisMin = 4000;
/**
 * A holder that still responds loses its addresses once it has not renewed for this long, while the store
 * works. It is five times a Lease's duration, because a late renewal may only show a busy host.
 */
const overdueMillisMax = 10_000;
/**
 * How long a server that failed to configure its addresses leaves them to the others. Only another attempt
 * shows whether the fault has ended, and one that fails interrupts the clients again.
 */
const failurePauseMillis = 10_000;
/** A server without the Lease drops the address this often, because only then can it detect a second holder. */
const standInMillis = 30_000;
/**
 * An address is assigned again this often within its lifetime, so that a few late passes do not remove it.
 */
const refreshesPerLifetime = 5;
/** A host without addresses is configured this often too, because that tests its gateways. */
const refreshMillisMax = 2000;
/** Announcements back off from the move on, because only an overlap or a lost packet makes another one necessary. */
const announceMillisMin = 1000;
const announceMillisMax = 300_000;

interface Entry extends VirtualAddress {
  readonly guard: AddressGuard;
  readonly addedAtMillis: number;
  rank: Rank;
  /** When this server's rank last was no better than the holder's. */
  outrankedAtMillis: number;
  standsInUntilMillis: number;
  announcements: number;
  announceAtMillis: number;
}

export class AddressManager {
  readonly #platform: Platform;
  readonly #host: AddressHost;
  readonly #leases: AddressLeases;
  readonly #informer: Informer<Lease>;
  readonly #wakeups: Readonly<Record<'claims' | 'survey' | 'host', Wakeup>>;
  #entries: readonly Entry[] = [];
  #held: readonly Entry[] = [];
  /** The addresses for which the host was last configured or probed. */
  #wanted: readonly Entry[] = [];
  #isStoreFailing = true;
  #storeFailedAtMillis = -Infinity;
  #storeWorkedAtMillis = -Infinity;
  /** Whether the silent servers could form a quorum, and so may have chosen other holders. */
  #isCutOff = false;
  #pausedUntilMillis = -Infinity;
  /** The host's hardware addresses at the last inspection. */
  #macsKey = '';

  constructor(platform: Platform, client: ApiClient, host: AddressHost) {
    const { clock } = platform;
    this.#platform = platform;
    this.#host = host;
    this.#leases = new AddressLeases(platform, client);
    this.#informer = createInformer(client, platform, leases, { namespace: leaseNamespace });
    this.#wakeups = { claims: new Wakeup(clock), survey: new Wakeup(clock), host: new Wakeup(clock) };
  }

  /** The addresses at which their holders have found a machine outside the cluster. */
  get occupiedIps(): readonly string[] {
    return this.#entries.filter((entry) => this.#recordOf(entry).isOccupied).map(({ address }) => address);
  }

  /** Sets the addresses of the cluster. Call it also when their faults may have changed. */
  setAddresses(addresses: readonly VirtualAddress[]): void {
    const electors = this.#platform.metrics?.group(LeaderElectionMetrics).electors;
    const known = new Map(this.#entries.map((entry) => [entry.leaseName + entry.address, entry]));
    for (const { leaseName } of this.#entries) electors?.delete(leaseName);
    this.#entries = addresses.map(
      (each) => known.get(each.leaseName + each.address) ?? this.#createEntry(each),
    );
    for (const entry of this.#entries) {
      const isOwn = (): boolean => this.#isOwn(entry);
      electors?.set(entry.leaseName, {
        get isLeader() {
          return isOwn();
        },
      });
    }
    this.#wakeups.claims.notify();
    this.#notifyHost();
  }

  /** Runs until `signal` aborts, and then gives up the addresses and their Leases. */
  async run(signal: AbortSignal): Promise<void> {
    const observe = (lease: Lease): void => this.#observe(lease);
    this.#informer.addHandler({
      added: observe,
      updated: (_before, lease) => observe(lease),
      deleted: (lease) => this.#leases.forget(lease),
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
    this.setAddresses([]);
    this.#platform.lastingErrors?.clear(component);
  }

  get #nowMillis(): number {
    return this.#platform.clock.monotonicMillis();
  }

  #createEntry(address: VirtualAddress): Entry {
    return {
      ...address,
      guard: new AddressGuard(this.#platform, address.address),
      addedAtMillis: this.#nowMillis,
      rank: ranks.unable,
      outrankedAtMillis: this.#nowMillis,
      standsInUntilMillis: -Infinity,
      announcements: 0,
      announceAtMillis: -Infinity,
    };
  }

  #recordOf({ leaseName }: Entry): AddressRecord {
    return this.#leases.recordOf(leaseName);
  }

  #isOwn(entry: Entry): boolean {
    return this.#recordOf(entry).holder === this.#platform.hostname;
  }

  #standsIn(entry: Entry): boolean {
    return this.#nowMillis < entry.standsInUntilMillis && this.#recordOf(entry).overdueMillis >= 0;
  }

  #listWanted(): readonly Entry[] {
    if (this.#isCutOff) return [];
    return this.#entries.filter(
      (each) => each.rank !== ranks.unable && (this.#isOwn(each) || this.#standsIn(each)),
    );
  }

  /** Returns the addresses that this server could assign, and whose holders are absent or overdue. */
  #listOrphans(): readonly Entry[] {
    return this.#entries.filter(
      (each) => each.rank !== ranks.unable && !this.#isOwn(each) && this.#recordOf(each).overdueMillis >= 0,
    );
  }

  #observe(lease: Lease): void {
    if (!this.#leases.observe(lease)) return;
    this.#wakeups.claims.notify();
    this.#notifyHost();
  }

  #notifyHost(): void {
    const wanted = this.#listWanted();
    if (wanted.length !== this.#wanted.length || wanted.some((each, i) => each !== this.#wanted[i]))
      this.#wakeups.host.notify();
  }

  async #keepClaiming(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const failure = await failureOf(this.#updateLeases(this.#rankAddresses()));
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
    await Promise.all(
      this.#leases.listOwn().map(async (lease) => {
        const error = await failureOf(this.#leases.release(lease));
        if (error !== undefined) this.#platform.logger.info('could not release the lease', { lease, error });
      }),
    );
  }

  #millisUntilPass(): number {
    if (this.#isStoreFailing) return hurriedMillis;
    const others = this.#entries.filter((each) => each.rank !== ranks.unable && !this.#isOwn(each));
    const untilOverdue = others.map((each) => -this.#recordOf(each).overdueMillis);
    // A server of 0.5.0 expects the renewals in the addresses' Leases, and twice as often.
    const intervalMillis = this.#hasEarlierPeer() ? passMillis / 2 : passMillis;
    return Math.max(hurriedMillis, Math.min(intervalMillis, ...untilOverdue));
  }

  #hasEarlierPeer(): boolean {
    return this.#host.listPeers().some((peer) => this.#leases.macsOf(peer) === undefined);
  }

  /** Sets the ranks, and reports their causes. Returns the host's hardware addresses. */
  #rankAddresses(): readonly string[] {
    const { macs, faultsOf } = this.#host.inspect();
    const cause = this.#leases.clocks.findFault();
    const clockFault =
      cause === undefined
        ? []
        : { rank: ranks.impaired, report: { object: 'clock', cause, remedy: clockRemedy } };
    const rankMin = this.#nowMillis < this.#pausedUntilMillis ? ranks.unable : ranks.fit;
    const reports = new Map<string, { object: string; cause: string; remedy: string }>();
    const hasNewMacs = this.#macsKey !== macs.join();
    this.#macsKey = macs.join();
    for (const entry of this.#entries) {
      const faults = faultsOf(entry.address).concat(clockFault);
      const rank = Math.max(rankMin, ...faults.map((fault) => fault.rank)) as Rank;
      // Neighbors may have missed the announcements during a fault, or have an outdated hardware address.
      if (rank < entry.rank || hasNewMacs) [entry.announcements, entry.announceAtMillis] = [0, -Infinity];
      entry.rank = rank;
      if (rank >= this.#recordOf(entry).rank) entry.outrankedAtMillis = this.#nowMillis;
      for (const { report } of faults) if (report !== undefined) reports.set(report.object, report);
    }
    const failures = [...reports.values()].map((report) => ({
      ...report,
      cause: `this server leaves its addresses to any fitter one, because ${report.cause}`,
      isImmediate: true,
    }));
    this.#platform.lastingErrors?.replace(component, failures);
    this.#notifyHost();
    return macs;
  }

  async #updateLeases(macs: readonly string[]): Promise<void> {
    const hasOrphans = this.#listOrphans().length > 0;
    const isBehind = this.#leases.isBehind(this.#informer.lister, passMillis / 2);
    if (this.#isStoreFailing || hasOrphans || isBehind) await this.#leases.refresh();
    // Only its own writes show a server that an overdue holder could have renewed.
    const isActive = hasOrphans || this.#isStoreFailing || this.#leases.listOwn().length > 0;
    await this.#leases.renew(macs, isActive ? passMillis / 2 : standbyRenewMillis);
    const ageMillisMax = this.#hasEarlierPeer() ? hurriedMillis : Infinity;
    const taken = await this.#findTakeable();
    const outdated = this.#entries.filter((entry) => {
      const { rank, isOccupied, ageMillis } = this.#recordOf(entry);
      const isChanged = rank !== entry.rank || isOccupied !== entry.guard.isOccupied;
      return this.#isOwn(entry) && (isChanged || ageMillis > ageMillisMax);
    });
    const unused = this.#leases
      .listOwn()
      .filter((name) => !this.#entries.some((each) => each.leaseName === name));
    const results = await Promise.allSettled([
      ...[...taken, ...outdated].map(({ leaseName, rank, guard }) =>
        this.#leases.claim(leaseName, { rank, isOccupied: guard.isOccupied }),
      ),
      ...unused.map((name) => this.#leases.release(name)),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #findTakeable(): Promise<readonly Entry[]> {
    const doubtful = this.#listOrphans().filter(
      (entry) => !this.#mayTake(entry, false) && this.#mayTake(entry, true),
    );
    const holders = doubtful.map((entry) => this.#recordOf(entry).holder);
    const free = await this.#probe(doubtful);
    const stalled = new Set<string>();
    // A stalled holder keeps the address until this claim has succeeded, because all disks may be stalled.
    for (const holder of new Set(holders.filter((_, i) => !free.includes(doubtful[i]!))))
      if (await this.#host.isStalled(holder)) stalled.add(holder);
    // The Leases may have changed in the meantime.
    return this.#entries.filter((entry) =>
      this.#mayTake(entry, free.includes(entry) || stalled.has(this.#recordOf(entry).holder)),
    );
  }

  #mayTake(entry: Entry, hasHolderFailed: boolean): boolean {
    if (entry.rank === ranks.unable || this.#isOwn(entry)) return false;
    const { holder, rank, overdueMillis } = this.#recordOf(entry);
    const nowMillis = this.#nowMillis;
    const isFitter = holder !== '' && entry.rank < rank;
    // A holder could not withdraw its rank while the store failed.
    const fitterMillis = nowMillis - Math.max(entry.outrankedAtMillis, this.#storeFailedAtMillis);
    if (isFitter && (rank !== ranks.impaired || fitterMillis >= impairedMillisMin)) return true;
    if (Math.min(overdueMillis, nowMillis - entry.addedAtMillis) < entry.rank * headStartMillis) return false;
    if (holder === '' || hasHolderFailed || this.#standsIn(entry)) return true;
    return Math.min(overdueMillis, nowMillis - this.#storeFailedAtMillis) >= overdueMillisMax;
  }

  /** Returns the entries whose addresses are free. */
  async #probe(entries: readonly Entry[]): Promise<readonly Entry[]> {
    if (entries.length === 0) return [];
    const peerMacs = this.#host.listPeers().flatMap((peer) => this.#leases.macsOf(peer) ?? []);
    const addresses = entries.map(({ address }) => address);
    const holders = await this.#host.probe(addresses, peerMacs);
    return entries.filter(({ guard }, i) => guard.admits(holders[i]!));
  }

  /** A full store rejects every claim. Its leader then replaces a lost holder, so that clients can delete objects. */
  async #standIn(): Promise<void> {
    const orphans = this.#listOrphans().filter((entry) => !this.#held.includes(entry));
    if (orphans.length === 0 || !(await this.#host.isStoreLeader())) return;
    for (const entry of await this.#probe(orphans)) {
      entry.standsInUntilMillis = this.#nowMillis + standInMillis;
      this.#platform.logger.info('assigning the virtual IP while the store is full', {
        address: entry.address,
      });
    }
  }

  /** While this server cannot use the store, finds out from the others whether they can. */
  async #keepSurveying(signal: AbortSignal): Promise<void> {
    const isSilent = async (peer: string): Promise<boolean> => {
      const report = await this.#host.survey(peer);
      if (report !== 'silent') for (const lease of report) this.#observe(lease);
      return report === 'silent';
    };
    const { clock } = this.#platform;
    do {
      await this.#wakeups.survey.wait(Infinity, signal);
      if (signal.aborted || !this.#isStoreFailing || this.#leases.listOwn().length + this.#held.length === 0)
        continue;
      const [startMillis, peers] = [this.#nowMillis, this.#host.listPeers()];
      const silentCount = (await Promise.all(peers.map(isSilent))).filter(Boolean).length;
      // After a stall of this process, the responses may be waiting in its sockets.
      const hasStalled = this.#nowMillis - startMillis > peerResponseMillisMax + passMillis;
      if (hasStalled || this.#storeWorkedAtMillis > startMillis) continue;
      this.#isCutOff = silentCount > (peers.length + 1) / 2;
      this.#notifyHost();
    } while (await clock.sleep(passMillis, signal));
  }

  async #keepConfiguring(signal: AbortSignal): Promise<void> {
    let configuredAtMillis = -Infinity;
    while (!signal.aborted || this.#held.length > 0) {
      this.#wanted = signal.aborted ? [] : this.#listWanted();
      // The kernel may have removed an address during a pause of this process, so `#held` proves nothing.
      let { assigned } = this.#host.inspect();
      const missing = this.#wanted.filter(({ address }) => !assigned.has(address));
      const free = await this.#probe(missing);
      if (missing.length > 0) ({ assigned } = this.#host.inspect());
      const held = (signal.aborted ? [] : this.#listWanted()).filter(
        (entry) => assigned.has(entry.address) || free.includes(entry),
      );
      const refreshMillis = Math.min(
        refreshMillisMax,
        ...held.map(({ lifetimeSeconds }) => (lifetimeSeconds * 1000) / refreshesPerLifetime),
      );
      const isChanged =
        held.length !== this.#held.length || held.some((entry) => !this.#held.includes(entry));
      if (isChanged || free.length > 0 || this.#nowMillis >= configuredAtMillis + refreshMillis) {
        configuredAtMillis = this.#nowMillis;
        await this.#configure(held, free);
      }
      const awaitsRelease = missing.some((entry) => !free.includes(entry) && !entry.guard.isBlocked);
      const untilRefreshMillis = configuredAtMillis + refreshMillis - this.#nowMillis;
      await this.#wakeups.host.wait(awaitsRelease ? hurriedMillis : untilRefreshMillis, signal);
    }
  }

  async #configure(held: readonly Entry[], free: readonly Entry[]): Promise<void> {
    const { logger } = this.#platform;
    const removed = this.#held.filter((entry) => !held.includes(entry));
    for (const entry of held.filter((each) => !this.#held.includes(each) || free.includes(each))) {
      logger.info('assigning the virtual IP', { address: entry.address });
      [entry.announcements, entry.announceAtMillis] = [0, -Infinity];
    }
    const announced = held.filter(({ announceAtMillis }) => announceAtMillis <= this.#nowMillis);
    for (const entry of announced)
      entry.announceAtMillis =
        this.#nowMillis + exponentialDelayMillis(announceMillisMin, announceMillisMax, entry.announcements++);
    this.#held = held;
    if (!(await this.#host.configure({ held, announced })) && held.length > 0)
      this.#pausedUntilMillis = this.#nowMillis + failurePauseMillis;
    for (const { address } of removed) logger.info('released the virtual IP', { address });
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
