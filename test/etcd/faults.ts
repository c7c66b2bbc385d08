import { must, unreachable } from '../../src/base/assert.ts';
import { prefixEnd, type Watch } from '../../src/etcd/client/client.ts';
import { EtcdError } from '../../src/etcd/errors.ts';
import type { LocalEtcdClient } from '../../src/etcd/client/local-client.ts';
import type { MemberObserver } from '../../src/etcd/member/observer.ts';
import { checkers } from '../../sim/checks/checkers/registry.ts';
import type { Host } from '../../sim/engine/host.ts';
import { observeMembers } from '../../sim/cluster/member-observations.ts';
import { ObservationBus } from '../../sim/cluster/observations.ts';
import { performKvOperation } from '../../sim/scenario/workloads/kv-operation.ts';
import type { RandomStream } from '../../sim/engine/core/random-streams.ts';
import { StoreCluster } from './store-cluster.ts';
import { keyPrefix, LeaseChecker, randomOperation, Violations } from './fault-harness.ts';

const leaseTtlSeconds = 2;
const checkerNames = [
  'election-safety',
  'log-matching',
  'state-machine-safety',
  'leader-completeness',
  'no-lost-ack',
  'linearizable',
  'watch-gap-free',
] as const;

const faultKinds = [
  'power',
  'power of two',
  'power of all',
  'kill',
  'cut',
  'cut one way',
  'heal',
  'pause',
  'slow sync',
  'failing sync',
  'full disk',
  'clock jump',
] as const;
type FaultKind = (typeof faultKinds)[number];

/**
 * One seeded run with three members, clients and a nemesis. The thresholds are tiny, so that snapshots, log
 * truncations and elections happen constantly.
 */
export class FaultRun {
  readonly cluster: StoreCluster;
  readonly #bus: ObservationBus;
  readonly #random: RandomStream;
  readonly #faults: RandomStream;
  /** The callbacks that fail each host's pending calls when the host goes down. */
  readonly #lost = new Map<Host, Set<() => void>>();
  readonly #violations = new Violations();
  readonly #leases: LeaseChecker;
  readonly faultLog: string[] = [];
  #stopped = false;
  #running = 0;
  /** How often the run reached each situation of interest. */
  readonly coverage = {
    acknowledged: 0,
    renewals: 0,
    leasesEnded: 0,
    watchEvents: 0,
    installed: 0,
    elections: 0,
  };

  constructor(seed: number | string) {
    this.#leases = new LeaseChecker({
      ttlSeconds: leaseTtlSeconds,
      now: () => this.cluster.world.now,
      violations: this.#violations,
      coverage: this.coverage,
    });
    let bus: ObservationBus | undefined;
    this.cluster = new StoreCluster(seed, (world) => {
      bus = new ObservationBus(
        () => world.now,
        checkerNames.map((name) => checkers[name]()),
      );
      const sizes = world.random.stream('sizes');
      return {
        dataDirectory: '/var/lib/store',
        tickMillis: 20,
        requestTimeoutMillis: 2000,
        snapshotEntries: 2 + sizes.integer(20),
        catchUpEntries: sizes.integer(6),
        segmentBytes: 500 + sizes.integer(4000),
        observer: this.#leases.observe(this.#countEvents(observeMembers(bus))),
      };
    });
    this.#bus = must(bus);
    this.#random = this.cluster.world.random.stream('clients');
    this.#faults = this.cluster.world.random.stream('nemesis');
  }

  /**
   * Injects faults for `forMillis`, clears them, and runs the final checks.
   *
   * @throws if a guarantee was violated
   */
  async run(forMillis: number): Promise<void> {
    const { cluster } = this;
    const { world } = cluster;
    for (let i = 0; i < 4; i++) this.#spawn(() => this.#client(`client-${i}`));
    for (let i = 0; i < 2; i++) this.#spawn(() => this.#watcher(`watch-${i}`));
    this.#spawn(() => this.#leaseHolder());
    await cluster.until('a first leader', () => cluster.leader() !== undefined, 10_000);
    // Swarm testing: each run uses a subset of the faults, so that some do not mask others, and its own fault
    // rate.
    const kinds = faultKinds.filter(() => this.#faults.chance(0.7));
    const pauseMillisMax = this.#faults.pick([120, 500, 1000]);
    const end = world.now + forMillis;
    while (world.now < end) {
      this.#inject(this.#faults.pick(kinds.length === 0 ? faultKinds : kinds));
      if (this.#faults.chance(0.25)) this.#restartSome();
      // Without fault-free periods, the cluster would never make enough progress to expose a bug.
      if (this.#faults.chance(0.15)) this.#healAll();
      await this.#advance(this.#faults.between(5, pauseMillisMax));
    }
    this.#healAll();
    const allUp = (): boolean =>
      cluster.leader() !== undefined && cluster.hosts.every((host) => cluster.member(host) !== undefined);
    // A member that hit a full disk may notice only at its next write, after the fault was cleared, and stop
    // then.
    for (const until = world.now + 15_000; !allUp() && world.now < until;) {
      await this.#advance(500);
      for (const host of cluster.hosts) this.#up(host);
    }
    await cluster.until('all members are up again', allUp, 1000);
    await this.#advance(500);
    this.#stopped = true;
    await cluster.until('all clients have finished', () => this.#running === 0, 15_000);
    const leader = cluster.leader() ?? cluster.hosts[0]!;
    const started = world.now;
    await cluster.put(leader, `${keyPrefix}last`, 'last');
    if (world.now - started > 5000)
      this.#violations.add('a write took more than 5 s after all faults were cleared');
    // Allows ten election timeouts, because a lost snapshot is resent only after that.
    await cluster.until('all members have the same state', () => this.#agree(), 10_000);
    this.#violations.finish(this.#bus);
  }

  #agree(): boolean {
    const [first, ...others] = this.cluster.hosts.map((host) => this.cluster.member(host));
    return others.every(
      (other) =>
        first !== undefined &&
        other?.status().raftAppliedIndex === first.status().raftAppliedIndex &&
        JSON.stringify(other.store.hash()) === JSON.stringify(first.store.hash()),
    );
  }

  async #advance(forMillis: number): Promise<void> {
    const result = await this.cluster.world.run({ forMillis });
    if (result.failure !== undefined) throw result.failure.error;
    for (const host of this.cluster.hosts) {
      const member = this.cluster.member(host);
      member?.checkInvariants();
      if (member === undefined) this.#failPendingCalls(host);
    }
    this.#violations.check(this.#bus);
  }

  // ── The nemesis ─────────────────────────────────────────────────────────────────────────────────

  #inject(kind: FaultKind): void {
    const { hosts, world } = this.cluster;
    const random = this.#faults;
    const host = random.pick(hosts);
    const other = random.pick(hosts.filter((each) => each !== host));
    this.faultLog.push(`${world.now.toFixed(0)} ${kind} ${host.name} ${other.name}`);
    switch (kind) {
      case 'power':
        return this.#down(host, 'crash');
      case 'power of two':
        this.#down(host, 'crash');
        return this.#down(other, 'crash');
      case 'power of all':
        for (const each of hosts) this.#down(each, 'crash');
        return;
      case 'kill':
        return this.#down(host, 'kill');
      case 'cut':
        return world.cut(host, other);
      case 'cut one way':
        return world.path(host, other).cut(world.now);
      case 'heal':
        world.healAll();
        for (const each of hosts) this.#clearDiskFaults(each);
        return;
      case 'pause':
        if (host.isUp) host.pause(random.between(300, 3500));
        return;
      case 'slow sync':
        host.disk.faults.slowSyncMillis = random.between(50, 3000);
        return;
      case 'failing sync':
        host.disk.faults.syncErrorProbability = 0.5;
        return;
      case 'full disk':
        host.disk.faults.capacityBytes = host.disk.usedBytes + random.integer(3000);
        return;
      case 'clock jump':
        host.clock.offsetMillis += random.between(-60_000, 60_000);
        return;
      default:
        unreachable(kind);
    }
  }

  #restartSome(): void {
    for (const host of this.cluster.hosts) if (!host.isUp && this.#faults.chance(0.8)) this.#up(host);
  }

  #down(host: Host, how: 'crash' | 'kill'): void {
    if (how === 'crash') host.crash();
    else host.kill();
    this.#failPendingCalls(host);
    // Often restarts immediately, because a quick restart reads the page cache, which may differ from the
    // disk.
    if (this.#faults.chance(0.5)) this.#up(host);
  }

  #up(host: Host): void {
    if (host.isUp) return;
    if (this.#faults.chance(0.7)) this.#clearDiskFaults(host);
    host.restart();
  }

  #clearDiskFaults({ disk }: Host): void {
    disk.faults.slowSyncMillis = 0;
    disk.faults.syncErrorProbability = 0;
    disk.faults.capacityBytes = undefined;
  }

  #healAll(): void {
    this.faultLog.push(`${this.cluster.world.now.toFixed(0)} all healed`);
    this.cluster.world.healAll();
    for (const host of this.cluster.hosts) {
      this.#clearDiskFaults(host);
      if (!host.isUp) host.restart();
    }
  }

  #failPendingCalls(host: Host): void {
    const waiting = this.#lost.get(host);
    this.#lost.delete(host);
    if (waiting === undefined) return;
    this.cluster.world.schedule(0, 'lost calls', () => {
      for (const notify of waiting) notify();
    });
  }

  // ── Clients ─────────────────────────────────────────────────────────────────────────────────────

  #spawn(work: () => Promise<void>): void {
    this.#running++;
    this.cluster.world.schedule(0, 'client', () => {
      work().then(
        () => this.#running--,
        (error: unknown) => this.#violations.add(String(error instanceof Error ? error.stack : error)),
      );
    });
  }

  #sleep(millis: number): Promise<void> {
    return new Promise((resolve) => this.cluster.world.schedule(millis, 'client sleeps', () => resolve()));
  }

  /** Returns a client of a member that is currently up. */
  async #connect(): Promise<{ readonly host: Host; readonly etcd: LocalEtcdClient }> {
    for (;;) {
      const host = this.cluster.hosts[this.#random.integer(3)]!;
      if (this.cluster.member(host) !== undefined) return { host, etcd: this.cluster.client(host) };
      await this.#sleep(50);
    }
  }

  /** Resolves with the call's result, or with `lost` if the host goes down first. */
  #resultOrLost<T>(host: Host, call: Promise<T>): Promise<T | 'lost'> {
    const waiting = this.#lost.get(host) ?? new Set();
    this.#lost.set(host, waiting);
    return new Promise((resolve, reject) => {
      const lost = (): void => resolve('lost');
      waiting.add(lost);
      call.then(resolve, reject).finally(() => waiting.delete(lost));
    });
  }

  async #client(name: string): Promise<void> {
    const random = this.#random;
    let incarnation = 0;
    let values = 0;
    const seen = new Map<string, string | undefined>();
    while (!this.#stopped) {
      await this.#sleep(random.between(1, 40));
      const { host, etcd } = await this.#connect();
      const operation = randomOperation(random, `${name}-${++values}`, seen);
      if (operation === 'compact') {
        // The checkers do not model compaction, because it affects only reads of old revisions.
        const target = this.cluster.member(host)!.store.revision - random.integer(30);
        if (target > 0) await this.#attempt(host, etcd.compact(target));
        continue;
      }
      const client = `${name}.${incarnation}`;
      this.#bus.emit({ type: 'client-call', client, operation });
      const outcome = (await this.#attempt(host, performKvOperation(etcd, operation))) ?? { type: 'unknown' };
      this.#bus.emit({ type: 'client-return', client, outcome });
      if (outcome.type === 'got') seen.set(operation.key, outcome.value);
      if (outcome.type === 'unknown') incarnation++;
      else this.coverage.acknowledged++;
    }
  }

  /** Resolves with the call's result, or undefined if it was rejected or its outcome is unknown. */
  async #attempt<T>(host: Host, call: Promise<T>): Promise<T | undefined> {
    try {
      const result = await this.#resultOrLost(host, call);
      return result === 'lost' ? undefined : result;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      return undefined;
    }
  }

  /** Watches all keys. When a watch ends or is abandoned, resumes it on a random member. */
  async #watcher(name: string): Promise<void> {
    const range = { key: keyPrefix, rangeEnd: prefixEnd(keyPrefix) };
    let last: number | undefined;
    for (let incarnation = 0; !this.#stopped; incarnation++) {
      const { host, etcd } = await this.#connect();
      const watch = `${name}.${incarnation}`;
      const { epoch } = host;
      let ended = false;
      let handle: Watch | undefined;
      const done = new Promise<void>((resolve) => {
        let created = false;
        const alive = (): boolean => !ended && host.epoch === epoch;
        const mustBeCreated = (): void => {
          if (!created) this.#violations.add(`${watch} delivered before it was created`);
        };
        handle = etcd.watch(last === undefined ? range : { ...range, startRevision: last + 1 }, {
          created: (revision) => {
            if (!alive()) return;
            created = true;
            last ??= revision;
            this.#bus.emit({ type: 'watch-started', watch, range, afterRevision: last });
          },
          events: (events, revision) => {
            if (!alive()) return;
            mustBeCreated();
            this.#bus.emit({ type: 'watch-events', watch, events, revision });
            this.coverage.watchEvents += events.length;
            last = revision;
          },
          progress: (revision) => {
            if (!alive()) return;
            mustBeCreated();
            this.#bus.emit({ type: 'watch-progress', watch, revision });
            if (revision < last!) this.#violations.add(`${watch} went back from ${last} to ${revision}`);
            last = revision;
          },
          closed: ({ compactRevision }) => {
            if (!alive()) return;
            ended = true;
            if (compactRevision !== undefined) last = compactRevision - 1;
            resolve();
          },
        });
      });
      const until = this.cluster.world.now + this.#random.between(100, 3000);
      const timeout = (async () => {
        for (;;) {
          if (ended || this.cluster.world.now >= until) return;
          await this.#sleep(this.#random.between(10, 200));
          if (!ended && this.cluster.member(host) !== undefined && host.epoch === epoch) {
            handle!.requestProgress();
          }
        }
      })();
      await this.#resultOrLost(host, Promise.race([done, timeout]));
      ended = true;
      if (host.epoch === epoch && host.isUp) handle!.cancel();
      this.#bus.emit({ type: 'watch-ended', watch });
    }
  }

  /** Grants one lease after another, renews each for a while, and lets it expire. */
  async #leaseHolder(): Promise<void> {
    while (!this.#stopped) {
      const first = await this.#connect();
      const requestedAt = this.cluster.world.now;
      const lease = await this.#attempt(first.host, first.etcd.leaseGrant(leaseTtlSeconds));
      if (lease === undefined) continue;
      this.#leases.renewed(lease.id, requestedAt);
      for (let i = this.#random.integer(12); i > 0 && !this.#stopped; i--) {
        await this.#sleep(this.#random.between(100, 1500));
        const { host, etcd } = await this.#connect();
        const from = this.cluster.world.now;
        const ttl = await this.#attempt(host, etcd.leaseKeepAlive(lease.id));
        if (ttl === 0) break;
        if (ttl !== undefined) this.#leases.renewed(lease.id, from);
      }
    }
  }

  #countEvents(inner: MemberObserver): MemberObserver {
    return {
      ...inner,
      roleChanged: (member, role, ...all) => {
        inner.roleChanged(member, role, ...all);
        if (role === 'leader') this.coverage.elections++;
      },
      installed: (...all) => {
        inner.installed(...all);
        this.coverage.installed++;
      },
    };
  }
}
