/** What the address manager and the address keeper need from their host. Real hosts and the simulator implement it. */

import type { Lease } from '../../api/types/coordination.ts';
import type { Holder } from './address-guard.ts';
import type { Fault } from './fitness.ts';

/** The time that a peer has to respond. It responds from its cache, so a slow store does not delay it. */
export const peerResponseMillisMax = 4000;
/**
 * How long a server that failed to configure its addresses leaves them to the others. Only another attempt
 * shows whether the fault has ended, and one that fails interrupts the clients again.
 */
export const failurePauseMillis = 10_000;
/** Announcements back off from the move on, because only an overlap or a lost packet makes another one necessary. */
export const announceMillisMin = 1000;
export const announceMillisMax = 300_000;
/**
 * The kernel removes an address after this time, in case its process was killed or hangs. The kernel keeps
 * forwarding to Services in that case, so their addresses can stay for longer. `AddressLifetime` extends both on a
 * busy host.
 */
export const lifetimesSeconds = { api: 5, pool: 10 };

/**
 * The Leases in another server's cache. A server that is stopped or stalled has none. A `slow` one has not responded,
 * but its kernel has received a large packet.
 */
export type PeerReport = readonly Lease[] | 'slow' | 'silent';

export interface HostState {
  /** The hardware addresses with which this host responds to ARP. */
  readonly macs: readonly string[];
  readonly assigned: ReadonlySet<string>;
  faultsOf(address: string): readonly Fault[];
}

export interface AddressHost {
  /** Returns the names of the other servers. */
  listPeers(): readonly string[];
  inspect(): HostState;
  /**
   * Removes all addresses but `held`, whose lifetimes start again. Resolves with false if it has failed. It is also
   * called without addresses, so that the host can test its links.
   */
  configure(held: readonly string[], announced: readonly string[]): Promise<boolean>;
  /** Returns what responds to ARP at the address. `peerMacs` are those of the other servers. */
  probe(address: string, peerMacs: readonly string[]): Promise<Holder>;
  /** Resolves with `slow` or `silent` unless the peer responds within `peerResponseMillisMax`. */
  survey(peer: string): Promise<PeerReport>;
  /** Whether another server reports that its store member is stalled. */
  isStalled(peer: string): Promise<boolean>;
  isStoreLeader(): Promise<boolean>;
}

export interface KeeperHostState extends HostState {
  /** Returns this host's hardware address on the link of an address. */
  macOf(address: string): string;
  /** Returns the hardware address of another holder of an address, if one has responded since the last `configure`. */
  rivalOf(address: string): string | undefined;
}

export interface Responder {
  readonly mac: string;
  /** Whether the own address of a server has this hardware address too. */
  readonly isServer: boolean;
}

export interface KeeperHost extends Pick<AddressHost, 'configure'> {
  /** Returns the names of all servers, in the same order on each. */
  listServers(): readonly string[];
  inspect(): KeeperHostState;
  /** Returns what responds to ARP at each address. */
  probe(addresses: readonly string[]): Promise<readonly (Responder | undefined)[]>;
}
