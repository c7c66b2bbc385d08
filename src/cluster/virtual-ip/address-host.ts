/** What the address manager needs from its host. A real server and the simulator implement it. */

import type { Lease } from '../../api/types/coordination.ts';
import type { Holder } from './address-guard.ts';
import type { Fault } from './fitness.ts';

/**
 * A peer that accepts connections, but sends no response for this long, is as good as silent. It responds
 * from its cache, so a slow store does not delay it.
 */
export const peerResponseMillisMax = 4000;

/** The Leases in another server's cache. A server that is stopped or stalled has none. */
export type PeerReport = readonly Lease[] | 'silent';

export interface VirtualAddress {
  readonly address: string;
  readonly leaseName: string;
  /** The kernel removes the address after this time, in case the server was killed or hangs. */
  readonly lifetimeSeconds: number;
}

export interface HostState {
  /** The hardware addresses with which this host responds to ARP. */
  readonly macs: readonly string[];
  readonly assigned: ReadonlySet<string>;
  faultsOf(address: string): readonly Fault[];
}

export interface AddressChanges {
  /** All addresses that the host must have. Their lifetimes start again, and the others are removed. */
  readonly held: readonly VirtualAddress[];
  readonly announced: readonly VirtualAddress[];
}

export interface AddressHost {
  /** Returns the names of the other servers. */
  listPeers(): readonly string[];
  inspect(): HostState;
  /** Resolves with false if it has failed. It is also called without addresses, so that the host can test its links. */
  configure(changes: AddressChanges): Promise<boolean>;
  /** Returns what responds to ARP at each address. `peerMacs` are those of the other servers. */
  probe(addresses: readonly string[], peerMacs: readonly string[]): Promise<readonly Holder[]>;
  /** Resolves with `silent` unless the peer responds within `peerResponseMillisMax`. */
  survey(peer: string): Promise<PeerReport>;
  /** Whether another server reports that its store member is stalled. */
  isStalled(peer: string): Promise<boolean>;
  isStoreLeader(): Promise<boolean>;
}
