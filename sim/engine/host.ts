import { assert, must } from '../../src/base/assert.ts';
import type { JoinToken } from '../../src/cluster/join/join-token.ts';
import { noContainment } from '../../src/platform/containment.ts';
import type { Identity } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { HostFaultCommands, Release } from './fault-target.ts';
import { HostClock, SimulatedClock, type ClockSettings } from './core/clock.ts';
import { HostDisk, type DiskOptions } from './disk/host-disk.ts';
import { SimulatedDisk } from './disk/simulated-disk.ts';
import { SimulatedFiles } from './disk/simulated-files.ts';
import type { EventHost, EventLoop } from './core/event-loop.ts';
import type { FaultHits } from './core/fault-hits.ts';
import { HostFaultPoints, IncarnationFaultPoints } from './core/fault-points.ts';
import { IncarnationRandom } from './core/incarnation-random.ts';
import { Incarnation } from './core/incarnation.ts';
import { SimulatedLogger, type LogBuffer } from './core/logger.ts';
import type { Fabric } from './network/fabric.ts';
import type { NetworkHost } from './network/network-host.ts';
import { ServiceRules } from './network/service-rules.ts';
import { SimulatedHttp } from './network/simulated-http.ts';
import { SimulatedNetwork } from './network/simulated-network.ts';
import { ProcessTable, SimulatedProcesses, type ProcessHost } from './core/processes.ts';
import type { Program } from './core/programs.ts';
import type { RandomStreams } from './core/random-streams.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';

/**
 * A host's main function. It may return once setup is complete, and the host keeps running. `signal` requests
 * a graceful shutdown; it is not aborted by a crash.
 */
export type HostMain = (platform: Platform, signal: AbortSignal) => void | Promise<void>;

/** Injects faults that depend on a protocol, which the engine does not know. */
export interface Interceptor {
  /** Returns the platform to use in place of `platform` for a process that presents `identity`. */
  intercept(platform: Platform, host: Host, identity: Identity | undefined): Platform;
  /** Clears the faults of a host. */
  clear(host: Host): void;
}

/** State shared by all hosts. */
export interface HostWorld {
  readonly loop: EventLoop;
  readonly random: RandomStreams;
  readonly fabric: Fabric;
  readonly hits: FaultHits;
  readonly logs: LogBuffer;
  readonly interceptor: Interceptor | undefined;
  readonly programs: ReadonlyMap<string, Program>;
}

/** The commands that an operator can run on a host, if it supports them. */
interface HostCommands extends HostFaultCommands {
  join?(token: JoinToken): void;
  renewCertificates?(): void;
  /** Reports whether the host's certificate is rejected at a server's wall-clock time. */
  hasInvalidCertificate?(nowMillis: number): boolean;
  /** Returns the `ca.crt` of a server whose CA can be rotated. */
  readCa?(): string;
}

export interface HostOptions {
  readonly index: number;
  readonly identity: Identity | undefined;
  readonly clock: ClockSettings;
  readonly disk: DiskOptions;
}

/** One simulated machine. Its disk and clock persist across incarnations of its main process. */
export class Host implements NetworkHost, EventHost, ProcessHost {
  readonly name: string;
  readonly index: number;
  readonly identity: Identity | undefined;
  readonly addresses = new Set<string>();
  readonly clock: HostClock;
  readonly disk: HostDisk;
  /** The host's armed crash points and active rare branches. */
  readonly points: HostFaultPoints;
  readonly commands: HostCommands = {};
  /** Receives the caches of the host's processes. */
  inspect: ((cache: unknown, incarnation: Incarnation) => void) | undefined;
  /** Whether the processes that start from now on have `Platform.lastingErrors`. */
  publishesErrors = false;
  crashCountdown = 0;
  /** How often `World.clearFaults` has cleared this host. */
  clearCount = 0;
  powerCuts = 0;
  /** How often the host's address has changed. */
  moves = 0;
  /** The release that the next boot starts. */
  release: Release = 'newer';
  /** When a graceful shutdown was requested, if one was since the last boot. */
  stoppedAtMillis: number | undefined;
  machine: Host = this;
  readonly processes: ProcessTable;
  readonly serviceRules = new ServiceRules();
  readonly #world: HostWorld;
  /** The other host on the same machine. */
  #sibling: Host | undefined;
  #main: HostMain | undefined;
  #incarnation: Incarnation | undefined;
  #platform: Platform | undefined;
  #stopping: AbortController | undefined;
  #hasPower = true;
  #epoch = 0;
  #childIncarnations = 0;
  #pausedUntilMillis = 0;

  constructor(name: string, world: HostWorld, options: HostOptions) {
    this.name = name;
    this.index = options.index;
    this.identity = options.identity;
    this.#world = world;
    const { loop, random, hits } = world;
    this.clock = new HostClock(this, loop, hits, options.clock);
    this.disk = new HostDisk(options.disk, loop, random.stream(`disk/${name}`), hits);
    this.points = new HostFaultPoints(name, random, hits);
    this.processes = new ProcessTable(this);
  }

  /** Moves this host to the machine of `other`. They share power, pauses and links, but not a disk or a clock. */
  shareMachine(other: Host): void {
    this.machine = other;
    this.#sibling = other;
    other.#sibling = this;
  }

  get hasPower(): boolean {
    return this.#hasPower;
  }

  get pausedUntilMillis(): number {
    return this.#pausedUntilMillis;
  }

  get programs(): ReadonlyMap<string, Program> {
    return this.#world.programs;
  }

  /** Whether the main process is running. */
  get isUp(): boolean {
    return this.#incarnation?.alive === true;
  }

  /** Number of times the host has booted. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The current incarnation's platform. @throws AssertionError if the host is down */
  get platform(): Platform {
    assert(this.isUp, () => `${this.name} is down`);
    return must(this.#platform);
  }

  /** The main process. @throws AssertionError if the host is down */
  get incarnation(): Incarnation {
    return must(this.#incarnation, () => `${this.name} is down`);
  }

  /**
   * Returns the current platform with a different client certificate, for a component that has its own
   * identity.
   */
  platformAs(identity: Identity): Platform {
    const { platform } = this;
    const http = new SimulatedHttp(must(this.#incarnation), this, this.#world.fabric, identity);
    const network = { ...platform.network, http };
    return this.#intercept({ ...platform, network }, identity);
  }

  #intercept(platform: Platform, identity: Identity | undefined): Platform {
    return this.#world.interceptor?.intercept(platform, this, identity) ?? platform;
  }

  /**
   * Starts a new incarnation. Without `main`, the caller drives it through `platform`. The host must be down.
   */
  boot(main: HostMain = () => {}): void {
    assert(!this.isUp, () => `${this.name} is already up`);
    this.#main = main;
    this.#epoch++;
    this.stoppedAtMillis = undefined;
    this.#hasPower = true;
    const incarnation = new Incarnation(this.name, this, this.#world.loop);
    const platform = this.#intercept(this.platformOf(incarnation), this.identity);
    const stopping = new AbortController();
    this.#incarnation = incarnation;
    this.#platform = platform;
    this.#stopping = stopping;
    incarnation.after(0, 'boot', () => incarnation.guard(main(platform, stopping.signal)));
  }

  /** Runs a task in the main process, if it is up. A rejection fails the run. */
  runTask(kind: string, task: () => Promise<void>): void {
    const incarnation = this.#incarnation;
    incarnation?.after(0, kind, () => incarnation.guard(task()));
  }

  /** Requests a graceful shutdown. The main process runs until it finishes, is killed or crashes. */
  stop(): void {
    const stopping = this.#stopping;
    if (this.isUp) this.stoppedAtMillis ??= this.#world.loop.nowMillis;
    this.#incarnation?.after(0, 'stop', () => stopping?.abort());
  }

  /**
   * Sends SIGKILL to the main process. Its connections are reset immediately, while the page cache and child
   * processes survive. Does nothing if the host is down.
   */
  kill(): void {
    if (this.isUp) this.#world.hits.hit('kill');
    this.#incarnation?.end('kill');
    this.#release();
  }

  /** Ends the main process, which has finished by itself. */
  exit(): void {
    this.#incarnation?.end('exit');
    this.#release();
  }

  /**
   * Cuts the power. All processes stop, unsynced writes are lost according to the disk's options, and peers
   * notice after a delay. With `silently`, peers' connections stay half-open until they send data or time
   * out. Does nothing if the power is already off.
   */
  crash({ silently = false }: { readonly silently?: boolean } = {}): void {
    if (!this.#hasPower) return;
    this.#world.hits.hit(silently ? 'crash-silent' : 'crash');
    const end = silently ? 'silence' : 'power';
    this.#hasPower = false;
    this.powerCuts++;
    this.#pausedUntilMillis = 0;
    this.crashCountdown = 0;
    this.#incarnation?.end(end);
    this.processes.losePower(end);
    this.disk.losePower();
    this.serviceRules.clear();
    this.#release();
    this.#sibling?.crash({ silently });
  }

  /** Lets the host run `events` (>= 0) more events, then cuts its power in place of the next one. */
  crashAfterEvents(events: number | undefined): void {
    if (events === undefined) return void (this.crashCountdown = 0);
    assert(Number.isInteger(events) && events >= 0, () => `invalid event count: ${events}`);
    this.crashCountdown = events + 1;
  }

  onCrashCountdown(): void {
    this.#world.hits.hit('crash-at-event');
    this.crash();
  }

  /** Boots the host again with the same main function. Crashes it first if it is up. */
  restart(): void {
    if (this.isUp) this.crash();
    this.boot(must(this.#main, () => `${this.name} never booted`));
    if (this.#sibling?.hasPower === false) this.#sibling.restart();
  }

  /** Freezes the host for `forMillis` while time advances, like SIGSTOP or a stalled VM. */
  pause(forMillis: number): void {
    this.#world.hits.hit('pause');
    this.#pausedUntilMillis = Math.max(this.#pausedUntilMillis, this.#world.loop.nowMillis + forMillis);
    if (this.#sibling !== undefined) this.#sibling.#pausedUntilMillis = this.#pausedUntilMillis;
  }

  install(release: Release): void {
    if (this.release !== release) this.#world.hits.hit('release-changed');
    this.release = release;
    this.kill();
    this.restart();
  }

  setDiskFull(full: boolean): void {
    this.disk.faults.capacityBytes = full ? this.disk.usedBytes : undefined;
  }

  renewCertificates(): void {
    this.commands.renewCertificates?.();
  }

  newIncarnation(name: string): Incarnation {
    return new Incarnation(name, this, this.#world.loop);
  }

  platformOf(incarnation: Incarnation): Platform {
    const purpose =
      incarnation.name === this.name
        ? `${this.name}/${this.#epoch}`
        : `${incarnation.name}/${++this.#childIncarnations}`;
    return {
      hostname: this.name,
      clock: new SimulatedClock(incarnation, this.clock),
      random: new IncarnationRandom(incarnation, this.#world.random.stream(`app/${purpose}`)),
      network: new SimulatedNetwork(incarnation, this, this.#world.fabric),
      disk: new SimulatedDisk(incarnation, this.disk),
      files: new SimulatedFiles(incarnation, this.disk),
      processes: new SimulatedProcesses(incarnation, this.processes),
      logger: new SimulatedLogger(incarnation, this.#world.logs),
      containment: noContainment,
      ...(this.publishesErrors && {
        lastingErrors: new LastingErrors({ monotonicMillis: () => this.#world.loop.nowMillis }),
      }),
      inspect: (cache) => this.inspect?.(cache, incarnation),
      faults: new IncarnationFaultPoints(incarnation, this.points, () => this.crash()),
    };
  }

  #release(): void {
    this.#incarnation = undefined;
    this.#platform = undefined;
    this.#stopping = undefined;
  }
}
