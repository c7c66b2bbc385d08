import type { JoinToken } from '../../src/cluster/join/join-token.ts';
import type { Timer } from '../../src/platform/clock.ts';
import type { PathFaults, RecurringFault } from './network/path.ts';
import type { RandomStreams } from './core/random-streams.ts';
import type { FaultHits } from './core/fault-hits.ts';

/**
 * The target of fault injection: either a simulated World, or real processes behind relays or on test hosts
 * (sim/live). An action that uses only this interface works on both.
 */
export interface FaultTarget<H extends TargetHost = TargetHost> {
  /** Milliseconds since the start of the run. */
  readonly now: number;
  readonly random: RandomStreams;
  /** All hosts, including those of clients. */
  readonly hosts: readonly H[];
  /** Returns the host with this name. @throws AssertionError if there is none */
  host(name: string): H;
  path(from: H, to: H): TargetPath;
  /** Only in simulation. */
  readonly fabric?: { paths(): Iterable<TargetPath> };
  /** Set in a simulation that has perturbations. */
  readonly interceptor?: object | undefined;
  readonly hits: FaultHits;
  /** Cuts both directions between two hosts. */
  cut(a: H, b: H): void;
  /** Clears all network faults between two hosts. */
  heal(a: H, b: H): void;
  /** Cuts every path between a host in `group` and a host outside it. */
  partition(group: readonly H[]): void;
  healAll(): void;
  schedule(delayMillis: number, kind: string, fire: () => void): Timer;
}

export interface TargetHost {
  readonly name: string;
  readonly isUp: boolean;
  /** Defaults to `isUp`. */
  readonly hasPower?: boolean;
  readonly release?: Release;
  /** Hosts with the same machine have no link between them. Defaults to the host itself. */
  readonly machine?: object;
  /** Cuts the host's power. Equivalent to `kill` where power loss cannot be injected. */
  crash(how?: { readonly silently?: boolean }): void;
  /** Undefined cancels an earlier call. */
  crashAfterEvents(events: number | undefined): void;
  kill(): void;
  /** Sends SIGTERM to the main process, and does not wait for its exit. */
  stop(): void;
  restart(): void;
  pause(forMillis: number): void;
  /** Stops the host's processes and starts those of `release` on the same data. */
  install(release: Release): void;
  /** Only on real hosts. */
  readonly isDiskFull?: boolean;
  /** Leaves the disk without free space, or restores its original capacity. */
  setDiskFull(full: boolean): void;
  /** Renews the host's certificates, if it has any, without a restart. */
  renewCertificates(): void;
  readonly commands?: HostFaultCommands;
}

export const networkParts = ['nftables', 'routes', 'link', 'forwarding'] as const;
export type NetworkPart = (typeof networkParts)[number];

/** The faults that only some hosts support. */
export interface HostFaultCommands {
  changeAddress?(): void;
  hasInvalidCertificate?(nowMillis: number): boolean;
  /** Restarts an agent with expired certificates and this token. Returns false if it has no certificates. */
  expireCertificates?(token: JoinToken): boolean | void;
  /** Makes the host's certificates expire, without replacing them. Returns false if it has none. */
  leaveCertificatesExpired?(): boolean;
  flushNetwork?(what: NetworkPart): void;
}

/** One direction of the network between two hosts. */
export interface TargetPath {
  readonly faults: PathFaults;
  readonly isCut: boolean;
  /** Whether the path is cut or clogged. Defaults to `isCut`. */
  readonly isBlocked?: boolean;
  /** Counts the packets that faults have affected. `clearFaults` starts a new counter. Test hosts have none. */
  readonly disturbed?: { readonly packets: number; readonly endMillis: number };
  readonly hasConnections?: boolean;
  cut(nowMillis: number): void;
  heal(nowMillis: number): void;
  clog(): void;
  unclog(): void;
  clearFaults(nowMillis: number): void;
  addRecurringFault(fault: RecurringFault): void;
  resetConnections(): void;
}

/** Which of two consecutive releases a host runs. */
export type Release = 'older' | 'newer';
