import type { FaultTarget, TargetHost } from '../engine/fault-target.ts';
import type { FaultHits } from '../engine/core/fault-hits.ts';
import type { Roles } from '../scenario/timeline.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import type { IdMapping } from '../../src/host/namespaces/user-namespace.ts';
import type { Address } from '../../src/platform/network.ts';
import type { RealMember } from './real-member.ts';
import type { StoreView } from './store-view.ts';

/**
 * A cluster of real processes that a scenario runs on: members behind relays (relayed-cluster.ts), or servers
 * and agents on test hosts (test-host-cluster.ts).
 */
export interface LiveCluster extends FaultTarget, Roles<TargetHost> {
  readonly hits: FaultHits;
  readonly members: readonly RealMember[];
  readonly view: StoreView;
  /** Starts all hosts. Rejects if one fails to start. */
  start(): Promise<void>;
  /** Marks the start of the run, from which `now` counts. */
  begin(): void;
  /** Returns an address of a member's store that network faults do not affect. */
  directAddress(member: RealMember): Address;
  /** Adds a client and returns the addresses at which it reaches the members, in member order. */
  addActor(name: string): Promise<readonly Address[]>;
  /**
   * Returns a client for all API servers that tries the one at index `first` first, or undefined if there are
   * none.
   */
  apiClient(first: number): ApiClient | undefined;
  /** Stops everything at once, and resolves when it has exited. */
  close(): Promise<void>;
}

/** Starts the host if it is down. */
export function ensureUp(host: TargetHost): void {
  if (!host.isUp) host.restart();
}

export interface LiveClusterOptions {
  readonly seed: number;
  /** The program and leading arguments of drydock. */
  readonly drydock: readonly string[];
  /** The command that accepts etcd's flags, for scenarios with only a store. */
  readonly etcd: readonly string[];
  /** The IDs of the test hosts' user namespace, if they need one. */
  readonly ids?: IdMapping | undefined;
  /** The directory for logs and data. */
  readonly folder: string;
  readonly onLog: (line: string) => void;
  /** Called if a process exits unexpectedly. */
  readonly onEnded: (name: string, how: string) => void;
}
