/**
 * The deterministic simulator. From one seed and in one process, it provides virtual time, network, disks,
 * clocks and processes for any number of hosts, with fault injection. The simulated hosts run the same code
 * as real ones.
 *
 * It does not import platform/os, cli or node:* and never reads real time, so a simulation can also run in a
 * Web Worker. What it needs from the engine (macrotasks and draining microtasks) is injected.
 *
 * Invariants:
 * - S1: Two runs of a seed give the same trace hash, in any process and engine mode.
 * - S2: Events run one at a time, ordered by (time, seeded host order, sequence). Microtasks drain after
 *   each.
 * - S3: After an incarnation ends, none of its code runs and none of its promises resolves or rejects.
 * - S4: Simulated code never waits for real I/O. Scheduling from outside the loop throws an AssertionError.
 * - S5: Random values come from streams named after their use, so that faults can be removed one at a time.
 * - S6: Cost is proportional to activity, not to stored data: files and queues are not copied.
 * - S7: An unhandled error stops the run and is attributed to a host and a virtual time.
 */

import { assert, must } from '../../src/base/assert.ts';
import type { Timer } from '../../src/platform/clock.ts';
import type { Identity } from '../../src/platform/network.ts';
import type { Release } from './fault-target.ts';
import type { ClockSettings } from './core/clock.ts';
import { defaultDiskOptions, type DiskOptions } from './disk/host-disk.ts';
import {
  EventLoop,
  type Engine,
  type EventOwner,
  type EventLoopOptions,
  type RunFailure,
  type RunOptions,
  type RunResult,
} from './core/event-loop.ts';
import { FaultAtlas } from './fault-atlas.ts';
import { FaultHits } from './core/fault-hits.ts';
import { Host, type Interceptor } from './host.ts';
import { LogBuffer } from './core/logger.ts';
import type { LogLevel } from '../../src/platform/logger.ts';
import { Fabric } from './network/fabric.ts';
import { defaultNetworkOptions, type NetworkOptions, type Path } from './network/path.ts';
import { defaultPrograms, type Program } from './core/programs.ts';
import { RandomStreams } from './core/random-streams.ts';
import { Trace, type RunRecord, type TraceOptions } from './core/trace.ts';

export interface WorldOptions {
  readonly seed: number | string;
  readonly engine: Engine;
  readonly network?: Partial<NetworkOptions>;
  /** Default disk options, which each host can override. */
  readonly disk?: Partial<DiskOptions>;
  /** Maximum initial wall clock offset of a host, in either direction. Defaults to 20. */
  readonly clockOffsetMillisMax?: number;
  /** Maximum oscillator drift in parts per million, in either direction. Defaults to 20. */
  readonly clockDriftPpmMax?: number;
  readonly logLevel?: LogLevel;
  /** Called with each log line of every host, prefixed with its virtual time. */
  readonly onLog?: (line: string) => void;
  readonly trace?: TraceOptions;
  readonly loop?: EventLoopOptions;
}

export interface NewHost {
  /** The identity in the host's certificate. If unset, the host presents no certificate. */
  readonly identity?: Identity;
  /** Defaults to `newer`. */
  readonly release?: Release;
  /** Addresses of the host in addition to its name. */
  readonly addresses?: readonly string[];
  readonly disk?: Partial<DiskOptions>;
  readonly clock?: Partial<ClockSettings>;
}

export class World {
  readonly loop: EventLoop;
  readonly random: RandomStreams;
  readonly fabric: Fabric;
  /** Counts of the faults that took effect. */
  readonly hits = new FaultHits();
  /** Limits which hosts may lose durable data. */
  readonly atlas = new FaultAtlas(this.hits);
  /** Applies to the hosts that boot after it is set. */
  interceptor: Interceptor | undefined;
  readonly logs: LogBuffer;
  /** Programs that hosts can spawn, by name. Register a program before it is spawned. */
  readonly programs: Map<string, Program> = defaultPrograms();
  readonly #options: WorldOptions;
  readonly #trace: Trace;
  readonly #hosts = new Map<string, Host>();

  constructor(options: WorldOptions) {
    this.#options = options;
    const trace = new Trace(options.trace);
    this.#trace = trace;
    this.random = new RandomStreams(options.seed, (value) => trace.sample(value));
    this.loop = new EventLoop(options.seed, options.engine, trace, options.loop);
    this.fabric = new Fabric(this.loop, this.random, this.hits, {
      ...defaultNetworkOptions,
      ...options.network,
    });
    this.logs = new LogBuffer(options.logLevel, undefined, options.onLog);
    this.loop.isExpectedError = (owner, error) => this.#exitIfDamaged(owner, error);
  }

  /** Virtual milliseconds since the start of the simulation. */
  get now(): number {
    return this.loop.nowMillis;
  }

  /** The most by which faults have changed the difference between two timestamps, of any hosts. */
  get clockErrorMillis(): number {
    return this.hosts.reduce((sum, { clock }) => sum + clock.errorMillis, 0);
  }

  /** All hosts, in the order in which they were added. */
  get hosts(): readonly Host[] {
    return [...this.#hosts.values()];
  }

  get failure(): RunFailure | undefined {
    return this.loop.failure;
  }

  /** Adds a host that is powered on but runs nothing until `boot` is called. */
  addHost(name: string, options: NewHost = {}): Host {
    assert(!this.#hosts.has(name), () => `host ${name} already exists`);
    const random = this.random.stream(`clock/${name}`);
    const offset = this.#options.clockOffsetMillisMax ?? 20;
    const drift = this.#options.clockDriftPpmMax ?? 20;
    const clock = {
      offsetMillis: options.clock?.offsetMillis ?? random.between(-offset, offset),
      rate: options.clock?.rate ?? 1 + random.between(-drift, drift) / 1_000_000,
    };
    const host = new Host(name, this, {
      index: this.#hosts.size,
      identity: options.identity,
      clock,
      disk: { ...defaultDiskOptions, ...this.#options.disk, ...options.disk },
    });
    host.release = options.release ?? 'newer';
    this.#hosts.set(name, host);
    this.fabric.addHost(host);
    for (const address of options.addresses ?? []) this.addAddress(host, address);
    return host;
  }

  /** Returns the host with this name. @throws AssertionError if there is none */
  host(name: string): Host {
    return must(this.#hosts.get(name), () => `no host ${name}`);
  }

  /** Routes `address`, which belongs to the host or one of its pods, to `host`. */
  addAddress(host: Host, address: string): void {
    this.fabric.addAddress(host, address);
    host.addresses.add(address);
  }

  removeAddress(host: Host, address: string): void {
    this.fabric.removeAddress(address);
    host.addresses.delete(address);
  }

  /** Gives the host another address in place of `previous`, which ends all its connections. */
  replaceAddress(host: Host, previous: string, next: string): void {
    this.removeAddress(host, previous);
    this.addAddress(host, next);
    for (const other of this.hosts) {
      // The loopback of a shared machine also carries the other host's own connections.
      if (host.machine !== host && host.machine === other.machine) continue;
      this.path(host, other).resetConnections();
      this.path(other, host).resetConnections();
    }
  }

  /** Returns the path from one host to another, for injecting faults in one direction. */
  path(from: Host, to: Host): Path {
    return this.fabric.path(from, to);
  }

  /** Cuts both directions between two hosts. */
  cut(a: Host, b: Host): void {
    this.path(a, b).cut(this.now);
    this.path(b, a).cut(this.now);
  }

  /** Clears all network faults between two hosts. */
  heal(a: Host, b: Host): void {
    this.path(a, b).clearFaults(this.now);
    this.path(b, a).clearFaults(this.now);
  }

  /** Cuts every path between a host in `group` and a host outside it. */
  partition(group: readonly Host[]): void {
    for (const a of group) {
      for (const b of this.hosts) if (!group.some(({ machine }) => machine === b.machine)) this.cut(a, b);
    }
  }

  /** Clears all network faults and perturbations. */
  healAll(): void {
    for (const host of this.#hosts.values()) this.interceptor?.clear(host);
    for (const path of this.fabric.paths()) path.clearFaults(this.now);
  }

  /**
   * Clears a host's disk faults, clock faults, fault points and perturbations. It does not restore lost or
   * corrupted data, end a pause or boot the host.
   */
  clearFaults(host: Host): void {
    host.disk.clearFaults();
    host.clock.clearFaults();
    host.points.clearFaults();
    this.interceptor?.clear(host);
    host.crashCountdown = 0;
    host.clearCount++;
  }

  /**
   * Handles an unhandled error on a host whose disk was damaged after the fault atlas limits were lifted.
   * Such a host may fail in any way except silently, so its process exits, as it would in production, and the
   * run continues. Returns false for any other error.
   */
  #exitIfDamaged({ host: { index }, name }: EventOwner, error: unknown): boolean {
    const host = must(this.hosts[index]);
    if (!this.atlas.isUnlimited || !this.atlas.damaged.has(host)) return false;
    const message = error instanceof Error ? error.message : String(error);
    this.logs.add({
      atMillis: this.now,
      host: name,
      level: 'error',
      message: 'process exited because of disk damage',
      fields: { message },
    });
    this.hits.hit('exit-on-disk-damage');
    host.kill();
    return true;
  }

  /** Schedules an event that belongs to no host, such as a step of a nemesis or scenario. */
  schedule(delayMillis: number, kind: string, fire: () => void): Timer {
    return this.loop.schedule(undefined, delayMillis, kind, fire);
  }

  /** Advances virtual time. Calls must not overlap. */
  run(options: RunOptions = {}): Promise<RunResult> {
    return this.loop.run(options);
  }

  /** Adds a detail of the running event to the trace, so that it affects the hash. */
  trace(kind: string, host: Host | undefined, detail: string | number): void {
    this.#trace.detail(this.now, host?.index ?? -1, kind, detail);
  }

  traceHash(): string {
    return this.#trace.hash();
  }

  /** Returns the run's record, for `compareRuns`. */
  record(): RunRecord {
    return this.#trace.record();
  }
}
