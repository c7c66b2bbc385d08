/**
 * Runs `stepKeeper` for all addresses of load balancers, and carries out its results on the host and in the store.
 *
 * Invariant: the loop that configures the host never waits for the store.
 */

import type { Lease } from '../../api/types/coordination.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { Informer } from '../../client/informer.ts';
import { leases } from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import { createInformer } from '../../client/shared-informer.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { AddressGuard } from './address-guard.ts';
import { failurePauseMillis, type KeeperHost } from './address-host.ts';
import {
  AddressLeases,
  apiLeaseName,
  failureOf,
  keeperIdentityOf,
  leaseNamespace,
  renewMillis,
  standbyRenewMillis,
} from './address-leases.ts';
import { rankOf, ranks, reportFaults } from './fitness.ts';
import {
  initialKeeperState,
  lostMillis,
  stepKeeper,
  type LeaseView,
  type Probe,
  type Step,
} from './keeper-step.ts';

const component = 'load balancer addresses';
/** The interval of the steps, and the shortest pause between two probes. */
const stepMillis = 400;
const pauseMillisMin = 100;
/** The host is configured this often, which also repeats the search for other holders. That search lasts 2 s. */
const refreshMillis = 2200;
/** The store counts as unusable if no pass has succeeded for this long, as when this process was paused. */
const storeSilenceMillisMax = 3000;

interface Entry {
  readonly address: string;
  readonly leaseName: string;
  readonly guard: AddressGuard;
  step: Step;
}

export class AddressKeeper {
  readonly #platform: Platform;
  readonly #host: KeeperHost;
  readonly #identity: string;
  readonly #leases: AddressLeases;
  readonly #informer: Informer<Lease>;
  readonly #wakeups: Readonly<Record<'store' | 'host', Wakeup>>;
  #entries: readonly Entry[] = [];
  #held: readonly string[] = [];
  #macs: readonly string[] = [];
  /** The start and the end of the current series of successful passes. */
  #store: { readonly sinceMillis: number; readonly atMillis: number } | undefined;
  #configuredAtMillis = -Infinity;
  #pausedUntilMillis = -Infinity;

  constructor(platform: Platform, client: ApiClient, host: KeeperHost) {
    this.#platform = platform;
    this.#host = host;
    this.#identity = keeperIdentityOf(platform.hostname);
    this.#leases = new AddressLeases(platform, client, this.#identity);
    this.#informer = createInformer(client, platform, leases, { namespace: leaseNamespace });
    this.#wakeups = { store: new Wakeup(platform.clock), host: new Wakeup(platform.clock) };
  }

  /** The addresses at which the holders of their Leases have found a machine outside the cluster. */
  get occupiedIps(): readonly string[] {
    return this.#entries
      .filter(({ leaseName }) => this.#leases.recordOf(leaseName).isOccupied)
      .map(({ address }) => address);
  }

  /** Sets the addresses of the cluster. Call it before `run`, and also when their faults may have changed. */
  setAddresses(addresses: readonly string[]): void {
    const known = new Map(this.#entries.map((entry) => [entry.address, entry]));
    const state = initialKeeperState(this.#nowMillis);
    this.#entries = addresses.map(
      (address) =>
        known.get(address) ?? {
          address,
          leaseName: `${apiLeaseName}-${address}`,
          guard: new AddressGuard(this.#platform, address),
          step: { state, announces: false, wantsProbe: false, wantsLease: false },
        },
    );
    this.#wakeups.host.notify();
  }

  /** Runs until `signal` aborts, and then gives up the addresses and their Leases. */
  async run(signal: AbortSignal): Promise<void> {
    const observe = (lease: Lease): void => {
      if (this.#leases.observe(lease)) this.#wakeups.host.notify();
    };
    this.#informer.addHandler({
      added: observe,
      updated: (_before, lease) => observe(lease),
      deleted: (lease) => this.#leases.forget(lease),
    });
    // The first claims need the ranks and the hardware addresses.
    await this.#advance(new Map());
    await runTogether(
      [
        (each) => this.#informer.run(each),
        (each) => this.#keepClaiming(each),
        (each) => this.#keepStepping(each),
      ],
      signal,
    );
    await this.#configure([], []);
    await Promise.all(this.#leases.listOwn().map((name) => failureOf(this.#leases.release(name))));
    this.#platform.lastingErrors?.clear(component);
  }

  get #nowMillis(): number {
    return this.#platform.clock.monotonicMillis();
  }

  async #keepStepping(signal: AbortSignal): Promise<void> {
    for (let delayMillis = 0; ;) {
      await this.#wakeups.host.wait(delayMillis, signal);
      if (signal.aborted) return;
      const startMillis = this.#nowMillis;
      await this.#advance(new Map());
      const probed = this.#entries.filter(({ step }) => step.wantsProbe);
      if (probed.length > 0) await this.#advance(await this.#probe(probed));
      delayMillis = Math.max(pauseMillisMin, startMillis + stepMillis - this.#nowMillis);
    }
  }

  async #probe(entries: readonly Entry[]): Promise<ReadonlyMap<Entry, Probe>> {
    const startedAtMillis = this.#nowMillis;
    const responders = await this.#host.probe(entries.map(({ address }) => address));
    return new Map(
      entries.map((entry, i) => {
        const responder = responders[i];
        const ageMillis = responder && this.#leases.findKeeperAgeMillis(responder.mac);
        const known = ageMillis !== undefined || responder?.isServer === true ? 'this-cluster' : 'unknown';
        const isFree = entry.guard.admits(responder === undefined ? 'none' : known);
        const keeper = (ageMillis ?? Infinity) < lostMillis ? 'keeper' : 'lost-keeper';
        const result = entry.guard.isBlocked ? 'stranger' : keeper;
        return [entry, { startedAtMillis, result: isFree ? 'silent' : result }];
      }),
    );
  }

  async #advance(probes: ReadonlyMap<Entry, Probe>): Promise<void> {
    const [nowMillis, host, servers] = [this.#nowMillis, this.#host.inspect(), this.#host.listServers()];
    const isRefreshing = nowMillis >= this.#configuredAtMillis + refreshMillis;
    const faults = this.#entries.map(({ address }) => host.faultsOf(address));
    reportFaults(this.#platform, component, faults.flat());
    this.#macs = host.macs;
    for (const [i, entry] of this.#entries.entries()) {
      const { address, step: before } = entry;
      entry.step = stepKeeper(before.state, {
        nowMillis,
        rank: nowMillis < this.#pausedUntilMillis ? ranks.unable : rankOf(faults[i]!),
        mac: host.macOf(address),
        isAssigned: host.assigned.has(address),
        position: Math.max(0, servers.indexOf(this.#platform.hostname)),
        serverCount: servers.length,
        lease: this.#viewOf(entry),
        probe: probes.get(entry),
        rivalMac: before.state.isHeld ? host.rivalOf(address) : undefined,
        isRefreshing,
      });
      const { wantsLease, state } = entry.step;
      if ((wantsLease && !before.wantsLease) || state.rank !== before.state.rank)
        this.#wakeups.store.notify();
    }
    const select = (test: (step: Step) => boolean): readonly string[] =>
      this.#entries.filter(({ step }) => test(step)).map(({ address }) => address);
    const [held, announced] = [select(({ state }) => state.isHeld), select(({ announces }) => announces)];
    if (isRefreshing || announced.length > 0 || held.join() !== this.#held.join())
      await this.#configure(held, announced);
  }

  #viewOf({ leaseName }: Entry): LeaseView | undefined {
    const [store, nowMillis] = [this.#store, this.#nowMillis];
    if (store === undefined || nowMillis > store.atMillis + storeSilenceMillisMax) return undefined;
    const { holder, overdueMillis, rank } = this.#leases.recordOf(leaseName);
    const workingMillis = store.atMillis - store.sinceMillis;
    return { isOwn: holder === this.#identity, overdueMillis, holderRank: rank, workingMillis };
  }

  async #configure(held: readonly string[], announced: readonly string[]): Promise<void> {
    const { logger } = this.#platform;
    const before = this.#held;
    for (const address of held)
      if (!before.includes(address)) logger.info('assigning the virtual IP', { address });
    this.#held = held;
    if (!(await this.#host.configure(held, announced)) && held.length > 0)
      this.#pausedUntilMillis = this.#nowMillis + failurePauseMillis;
    this.#configuredAtMillis = this.#nowMillis;
    for (const address of before)
      if (!held.includes(address)) logger.info('released the virtual IP', { address });
  }

  async #keepClaiming(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const before = this.#store;
      const failure = await failureOf(this.#updateLeases());
      const atMillis = this.#nowMillis;
      const sinceMillis =
        before !== undefined && atMillis <= before.atMillis + storeSilenceMillisMax
          ? before.sinceMillis
          : atMillis;
      this.#store = failure === undefined ? { sinceMillis, atMillis } : undefined;
      await this.#wakeups.store.wait(renewMillis, signal);
    }
  }

  async #updateLeases(): Promise<void> {
    const all = this.#leases;
    const own = all.listOwn();
    const isInDoubt =
      this.#store === undefined ||
      this.#entries.some(
        ({ leaseName, step }) =>
          step.wantsLease || (!own.includes(leaseName) && all.recordOf(leaseName).overdueMillis >= 0),
      );
    const claimable = new Map(
      this.#entries.flatMap(({ leaseName, step }) =>
        step.wantsLease ? [[leaseName, all.recordOf(leaseName)] as const] : [],
      ),
    );
    if (isInDoubt || all.isBehind(this.#informer.lister, renewMillis / 2)) await all.refresh();
    // Only its own writes show a keeper that an overdue holder could have renewed.
    await all.renew(this.#macs, isInDoubt || own.length > 0 ? renewMillis / 2 : standbyRenewMillis);
    const written = this.#entries.filter(({ leaseName, guard, step }) => {
      const [now, before] = [all.recordOf(leaseName), claimable.get(leaseName)];
      if (now.holder === this.#identity)
        return now.rank !== step.state.rank || now.isOccupied !== guard.isOccupied;
      // A step has decided on the Lease as it was before the refresh.
      const isRenewed = before !== undefined && before.overdueMillis >= 0 && now.overdueMillis < 0;
      return step.wantsLease && now.holder === before?.holder && now.rank === before.rank && !isRenewed;
    });
    const unused = own.filter((name) => !this.#entries.some(({ leaseName }) => leaseName === name));
    const results = await Promise.allSettled([
      ...written.map(({ leaseName, guard, step }) =>
        all.claim(leaseName, { rank: step.state.rank, isOccupied: guard.isOccupied }),
      ),
      ...unused.map((name) => all.release(name)),
    ]);
    if (claimable.size > 0) this.#wakeups.host.notify();
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }
}
