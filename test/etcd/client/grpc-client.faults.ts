import { must, unreachable } from '../../../src/base/assert.ts';
import { checkers } from '../../../sim/checks/checkers/registry.ts';
import type { Host } from '../../../sim/engine/host.ts';
import type { KvOutcome } from '../../../sim/cluster/kv-history.ts';
import { observeMembers } from '../../../sim/cluster/member-observations.ts';
import { ObservationBus } from '../../../sim/cluster/observations.ts';
import type { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { performKvOperation } from '../../../sim/scenario/workloads/kv-operation.ts';
import { World } from '../../../sim/engine/world.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { prefixEnd, type Watch } from '../../../src/etcd/client/client.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { engine } from '../../sim/engine/engine.ts';
import { enableAuth, ServedCluster } from '../served-cluster.ts';
import { keyPrefix, LeaseChecker, randomOperation, Violations } from '../fault-harness.ts';

const all = { key: keyPrefix, rangeEnd: prefixEnd(keyPrefix) };
const leaseTtlSeconds = 3;
const credentials = { username: 'root', password: 'secret' };
const checkerNames = ['no-lost-ack', 'linearizable', 'watch-gap-free'] as const;

const faultKinds = [
  'power',
  'power of all',
  'kill',
  'stop',
  'pause',
  'partition',
  'cut between members',
  'cut off client',
  'cut off client one way',
  'heal',
] as const;
type FaultKind = (typeof faultKinds)[number];

/** One seeded run with three members behind gRPC, two client hosts, and a nemesis that targets both. */
export class ClientFaultRun {
  readonly #world: World;
  readonly #cluster: ServedCluster;
  readonly #servers: readonly Host[];
  readonly #clients: readonly Host[];
  readonly #bus: ObservationBus;
  readonly #random: RandomStream;
  readonly #faults: RandomStream;
  readonly #withAuth: boolean;
  readonly #violations = new Violations();
  readonly #leases: LeaseChecker;
  readonly faultLog: string[] = [];
  #phase: 'setup' | 'faults' | 'over' = 'setup';
  #running = 0;
  /** How often the run reached each situation of interest. */
  readonly coverage = {
    acknowledged: 0,
    unknown: 0,
    failovers: 0,
    streams: 0,
    watchEvents: 0,
    pauses: 0,
    compacted: 0,
    progress: 0,
    renewals: 0,
    leasesEnded: 0,
  };

  constructor(seed: number | string) {
    this.#world = new World({
      seed,
      engine,
      onLog: (line) => {
        if (line.includes('moving to another etcd endpoint')) this.coverage.failovers++;
        if (line.includes(' error ')) this.faultLog.push(line);
      },
    });
    const world = this.#world;
    this.#random = world.random.stream('clients');
    this.#faults = world.random.stream('nemesis');
    this.#withAuth = this.#faults.chance(0.3);
    this.#bus = new ObservationBus(
      () => world.now,
      checkerNames.map((name) => checkers[name]()),
    );
    this.#leases = new LeaseChecker({
      ttlSeconds: leaseTtlSeconds,
      now: () => world.now,
      violations: this.#violations,
      coverage: this.coverage,
    });
    const observer = this.#leases.observe(observeMembers(this.#bus));
    const snapshotEntries = 5 + this.#faults.integer(50);
    this.#cluster = new ServedCluster(world, {
      observer,
      snapshotEntries,
      catchUpEntries: 5,
      segmentBytes: 4000,
    });
    this.#servers = this.#cluster.hosts;
    this.#clients = ['x', 'y'].map((name) => world.addHost(name));
  }

  /**
   * Injects faults for `forMillis`, clears them, and runs the final checks.
   *
   * @throws if a guarantee was violated
   */
  async run(forMillis: number): Promise<void> {
    const world = this.#world;
    await this.#until('a first leader', () => this.#cluster.ready, 10_000);
    for (const host of this.#clients) host.boot((platform) => this.#client(host, platform));
    await this.#until('the clients have started', () => this.#phase === 'faults', 10_000);
    const kinds = faultKinds.filter(() => this.#faults.chance(0.7));
    const pauseMillisMax = this.#faults.pick([300, 1000, 3000]);
    const end = world.now + forMillis;
    while (world.now < end) {
      this.#inject(this.#faults.pick(kinds.length === 0 ? faultKinds : kinds));
      for (const host of this.#servers) if (!host.isUp && this.#faults.chance(0.5)) host.restart();
      if (this.#faults.chance(0.2)) this.#healAll();
      await this.#advance(this.#faults.between(50, pauseMillisMax));
    }
    this.#healAll();
    await this.#until('all members are up again', () => this.#cluster.ready, 15_000);
    this.#phase = 'over';
    await this.#until('all clients have finished', () => this.#running === 0, 30_000);
    this.#violations.finish(this.#bus);
  }

  async #until(what: string, condition: () => boolean, millisMax: number): Promise<void> {
    const result = await this.#world.run({ until: condition, forMillis: millisMax });
    if (result.failure !== undefined) throw result.failure.error;
    this.#violations.check(this.#bus);
    if (result.reason !== 'until') throw new Error(`${what}: not within ${millisMax} ms (${result.reason})`);
  }

  async #advance(forMillis: number): Promise<void> {
    const result = await this.#world.run({ forMillis });
    if (result.failure !== undefined) throw result.failure.error;
    this.#violations.check(this.#bus);
  }

  // ── The nemesis ─────────────────────────────────────────────────────────────────────────────────

  #inject(kind: FaultKind): void {
    const world = this.#world;
    const random = this.#faults;
    const host = random.pick(this.#servers);
    const other = random.pick(this.#servers.filter((each) => each !== host));
    const client = random.pick(this.#clients);
    this.faultLog.push(`${world.now.toFixed(0)} ${kind} ${host.name} ${other.name} ${client.name}`);
    switch (kind) {
      case 'power':
        return host.crash();
      case 'power of all':
        for (const each of this.#servers) each.crash();
        return;
      case 'kill':
        return host.kill();
      case 'stop': {
        const { epoch } = host;
        this.#cluster.stop(host);
        world.schedule(random.between(300, 1200), 'stopped', () => {
          if (host.epoch === epoch) host.restart();
        });
        return;
      }
      case 'pause':
        if (host.isUp) host.pause(random.between(300, 4000));
        return;
      case 'partition':
        // Isolates the host from the other members, but not from the clients.
        for (const each of this.#servers) if (each !== host) world.cut(host, each);
        return;
      case 'cut between members':
        return world.cut(host, other);
      case 'cut off client':
        return world.cut(client, host);
      case 'cut off client one way':
        return random.chance(0.5)
          ? world.path(client, host).cut(world.now)
          : world.path(host, client).cut(world.now);
      case 'heal':
        return world.healAll();
      default:
        unreachable(kind);
    }
  }

  #healAll(): void {
    this.faultLog.push(`${this.#world.now.toFixed(0)} all healed`);
    this.#world.healAll();
    for (const host of this.#servers) if (!host.isUp) host.restart();
  }

  // ── Clients ─────────────────────────────────────────────────────────────────────────────────────

  /** Runs the workload of one client host. */
  async #client(host: Host, platform: Platform): Promise<void> {
    const first = host === this.#clients[0];
    if (this.#withAuth && first) await enableAuth(platform, must(this.#cluster.endpoints[0]), credentials);
    if (first) this.#phase = 'faults';
    while (this.#phase === 'setup') await platform.clock.sleep(20);
    const etcd = new GrpcEtcdClient(platform, {
      endpoints: this.#cluster.endpoints,
      requestTimeoutMillis: 2500,
      connectTimeoutMillis: 500,
      keepalive: { intervalMillis: 1000, timeoutMillis: 500 },
      ...(this.#withAuth && { credentials }),
    });
    await Promise.all([
      this.#caller(`${host.name}1`, etcd, platform),
      this.#caller(`${host.name}2`, etcd, platform),
      this.#longWatch(`${host.name}-long`, etcd, platform),
      this.#shortWatches(`${host.name}-short`, etcd, platform),
      this.#leaseHolder(etcd, platform),
    ]);
    etcd.close();
  }

  async #caller(name: string, etcd: GrpcEtcdClient, { clock }: Platform): Promise<void> {
    this.#running++;
    const random = this.#random;
    const seen = new Map<string, string | undefined>();
    let newest = 0;
    let incarnation = 0;
    let values = 0;
    while (this.#phase !== 'over') {
      await clock.sleep(random.between(1, 60));
      const operation = randomOperation(random, `${name}-${++values}`, seen);
      if (operation === 'compact') {
        await attempt(etcd.compact(Math.max(1, newest - random.integer(30))));
        continue;
      }
      const client = `${name}.${incarnation}`;
      this.#bus.emit({ type: 'client-call', client, operation });
      const outcome = await outcomeOf(performKvOperation(etcd, operation));
      this.#bus.emit({ type: 'client-return', client, outcome });
      if (outcome.type === 'got') seen.set(operation.key, outcome.value);
      if ('revision' in outcome) newest = outcome.revision;
      if (outcome.type === 'unknown') {
        incarnation++;
        this.coverage.unknown++;
      } else this.coverage.acknowledged++;
    }
    this.#running--;
  }

  /**
   * Runs one watch for the whole run, restarting it only after a compaction. It must reach the last write at
   * the end.
   */
  async #longWatch(name: string, etcd: GrpcEtcdClient, { clock }: Platform): Promise<void> {
    this.#running++;
    let watch = this.#watch(name, etcd, undefined);
    let incarnation = 0;
    const restartIfCompacted = (): void => {
      const end = watch.closed;
      if (end === undefined) return;
      if (end.compactRevision === undefined) {
        this.#violations.add(`${name} was closed: ${end.reason}`);
        return;
      }
      watch = this.#watch(`${name}.${++incarnation}`, etcd, end.compactRevision);
    };
    while (this.#phase !== 'over') {
      await clock.sleep(50);
      restartIfCompacted();
    }
    const last = await lastWrite(etcd, clock);
    const until = clock.monotonicMillis() + 10_000;
    let requestedOn: RunWatch | undefined;
    while (watch.revision < last) {
      restartIfCompacted();
      // Requests progress only once, because every request is guaranteed a response.
      if (requestedOn !== watch) watch.handle.requestProgress();
      requestedOn = watch;
      if (clock.monotonicMillis() > until) {
        this.#violations.add(`${name} did not reach revision ${last} within 10 s, only ${watch.revision}`);
        break;
      }
      await clock.sleep(50);
    }
    watch.cancel();
    this.#running--;
  }

  /** Runs short-lived watches that start in the past, pause and request progress. */
  async #shortWatches(name: string, etcd: GrpcEtcdClient, { clock }: Platform): Promise<void> {
    this.#running++;
    const random = this.#random;
    let last = 0;
    for (let incarnation = 0; this.#phase !== 'over'; incarnation++) {
      const start = last === 0 || random.chance(0.3) ? undefined : Math.max(1, last - random.integer(20));
      const watch = this.#watch(`${name}.${incarnation}`, etcd, start);
      for (let i = random.integer(8); i > 0 && watch.closed === undefined; i--) {
        await clock.sleep(random.between(0, 400));
        const choice = random.integer(4);
        if (choice === 0) {
          this.coverage.pauses++;
          const wasCreated = watch.created;
          watch.handle.pause();
          const before = watch.revision;
          await clock.sleep(random.between(0, 500));
          if (wasCreated && watch.revision !== before) this.#violations.add(`${name} delivered while paused`);
          watch.handle.resume();
        } else if (choice === 1) watch.handle.requestProgress();
      }
      last = Math.max(last, watch.revision);
      watch.cancel();
    }
    this.#running--;
  }

  #watch(name: string, etcd: GrpcEtcdClient, start: number | undefined): RunWatch {
    const state: RunWatch = {
      revision: 0,
      created: false,
      closed: undefined,
      handle: undefined as unknown as Watch,
      cancel: () => {
        state.handle.cancel();
        if (state.closed === undefined && state.created) this.#bus.emit({ type: 'watch-ended', watch: name });
      },
    };
    const request = start === undefined ? all : { ...all, startRevision: start };
    this.coverage.streams++;
    state.handle = etcd.watch(
      { ...request, progressNotify: this.#random.chance(0.5) },
      {
        created: (revision) => {
          if (state.created) this.#violations.add(`${name} was created twice`);
          state.created = true;
          state.revision = start === undefined ? revision : start - 1;
          this.#bus.emit({ type: 'watch-started', watch: name, range: all, afterRevision: state.revision });
        },
        events: (events, revision) => {
          if (!state.created) this.#violations.add(`${name} delivered events before it was created`);
          this.coverage.watchEvents += events.length;
          this.#bus.emit({ type: 'watch-events', watch: name, events, revision });
          state.revision = revision;
        },
        progress: (revision) => {
          if (!state.created) this.#violations.add(`${name} delivered progress before it was created`);
          if (revision < state.revision) {
            this.#violations.add(`${name} went back from ${state.revision} to ${revision}`);
          }
          this.coverage.progress++;
          this.#bus.emit({ type: 'watch-progress', watch: name, revision });
          state.revision = revision;
        },
        closed: (end) => {
          state.closed = end;
          if (end.compactRevision !== undefined) this.coverage.compacted++;
          if (state.created) this.#bus.emit({ type: 'watch-ended', watch: name });
        },
      },
    );
    return state;
  }

  async #leaseHolder(etcd: GrpcEtcdClient, { clock }: Platform): Promise<void> {
    this.#running++;
    while (this.#phase !== 'over') {
      await clock.sleep(20);
      const requestedAt = this.#world.now;
      const lease = await attempt(etcd.leaseGrant(leaseTtlSeconds));
      if (lease === undefined) continue;
      this.#leases.renewed(lease.id, requestedAt);
      for (let i = this.#random.integer(8); i > 0 && this.#phase === 'faults'; i--) {
        await clock.sleep(this.#random.between(100, 1500));
        const from = this.#world.now;
        const ttl = await attempt(etcd.leaseKeepAlive(lease.id));
        if (ttl === 0) break;
        if (ttl !== undefined) this.#leases.renewed(lease.id, from);
      }
    }
    this.#running--;
  }
}

interface RunWatch {
  handle: Watch;
  /** The last revision delivered. */
  revision: number;
  created: boolean;
  closed: { readonly compactRevision?: number; readonly reason: string } | undefined;
  cancel(): void;
}

async function outcomeOf(call: Promise<KvOutcome>): Promise<KvOutcome> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { type: error.outcomeUnknown ? 'unknown' : 'refused' };
  }
}

/** Resolves with the call's result, or undefined if it failed or its outcome is unknown. */
async function attempt<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return undefined;
  }
}

/** Writes until a write is acknowledged, and returns its revision. */
async function lastWrite(etcd: GrpcEtcdClient, clock: Platform['clock']): Promise<number> {
  for (;;) {
    const done = await attempt(etcd.put({ key: 'last', value: encodeUtf8('x') }));
    if (done !== undefined) return done.header.revision;
    await clock.sleep(50);
  }
}
