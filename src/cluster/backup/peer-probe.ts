/** Queries store members on their peer ports, which respond without a quorum. */

import { queryMembers } from '../../etcd/membership/joining.ts';
import type { MembersResponse } from '../../etcd/peer/protocol.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';

export type PeerProbe =
  | { readonly state: 'up'; readonly listing: MembersResponse }
  /** The host has refused the connection, so no server is running there. */
  | { readonly state: 'stopped' }
  /** The host is off or cut off. */
  | { readonly state: 'silent' }
  /** A program accepted the connection, but the query failed, for example because a certificate has expired. */
  | { readonly state: 'unverified'; readonly problem: string };

export async function probePeer(platform: Platform, address: Address): Promise<PeerProbe> {
  try {
    return { state: 'up', listing: await queryMembers(platform, address) };
  } catch (error) {
    const code = error instanceof NetworkError ? error.code : undefined;
    if (code === 'ECONNREFUSED') return { state: 'stopped' };
    if (code === 'ETIMEDOUT' || code === 'EHOSTUNREACH') return { state: 'silent' };
    return { state: 'unverified', problem: error instanceof Error ? error.message : String(error) };
  }
}
