/**
 * Detects a member that restarts under its old ID without its data. Such a member has forgotten its votes and
 * the entries that it acknowledged, so its vote can elect a leader that lacks committed writes (Raft §5.4).
 *
 * An empty directory looks the same as a first start, so only the other members can tell the two apart. Every
 * member publishes its attributes through the log when it first starts, which it can only do once its own log
 * has entries. A member whose log is empty, and whose publication a peer knows, has therefore lost its data.
 */

import type { Platform } from '../../platform/platform.ts';
import type { Entry, MemberId } from '../../raft/types.ts';
import { hasStarted, type ClusterConfig } from './cluster.ts';
import { queryMembers } from './joining.ts';
import type { ClusterMember } from './membership.ts';
import type { Peer } from '../peer/protocol.ts';
import { decodeProposal } from '../member/proposal-codec.ts';

/** The minimum interval between two queries to one peer. */
const queryIntervalMillis = 250;

/**
 * Returns `members`, with those marked as started whose publication is among `unapplied`. After a restart or
 * an election, a member may hold a publication in its log long before it knows that the entry is committed.
 */
export function withPendingPublications(
  members: readonly ClusterMember[],
  unapplied: readonly Entry[],
): readonly ClusterMember[] {
  const published = new Set<MemberId>();
  for (const { type, data } of unapplied) {
    if (type !== 'normal' || data.length === 0) continue;
    const { request } = decodeProposal(data);
    if (request.type === 'member-attributes') published.add(request.memberId);
  }
  return members.map((member) => (published.has(member.id) ? { ...member, started: true } : member));
}

export interface EmptyLogGuardOptions {
  readonly platform: Platform;
  readonly cluster: ClusterConfig;
  readonly clusterId: string;
  readonly self: MemberId;
  readonly peer: (member: MemberId) => Peer | undefined;
  /** Whether this member's log has never received an entry or a snapshot from a leader. */
  readonly isLogEmpty: () => boolean;
  /** Called when `peer` reports that this member has started before. */
  readonly lost: (peer: MemberId) => void;
}

/**
 * While the log is empty, blocks the Raft messages of each peer until that peer has confirmed that it does
 * not know this member as started. This covers the peers that were unreachable when the member bootstrapped.
 */
export class EmptyLogGuard {
  readonly #options: EmptyLogGuardOptions;
  readonly #confirmed = new Set<MemberId>();
  /** When each peer may be queried again, on the monotonic clock. Infinity while a query is in flight. */
  readonly #nextQueryMillis = new Map<MemberId, number>();

  constructor(options: EmptyLogGuardOptions) {
    this.#options = options;
  }

  /** Whether Raft may process a message from `peer`. If the log is empty, also queries the peer. */
  admits(peer: MemberId): boolean {
    if (!this.#options.isLogEmpty()) return true;
    // A peer that has confirmed is queried again, because it may have been lagging.
    const now = this.#options.platform.clock.monotonicMillis();
    if (now >= (this.#nextQueryMillis.get(peer) ?? -Infinity)) void this.#query(peer);
    return this.#confirmed.has(peer);
  }

  async #query(id: MemberId): Promise<void> {
    const { platform, cluster, clusterId, self, peer, isLogEmpty, lost } = this.#options;
    const address = peer(id)?.address;
    if (address === undefined) return;
    this.#nextQueryMillis.set(id, Infinity);
    const response = await queryMembers(platform, address).catch((error: unknown) => {
      platform.logger.debug('failed to query peer for its members', { member: id, error: String(error) });
    });
    this.#nextQueryMillis.set(id, platform.clock.monotonicMillis() + queryIntervalMillis);
    // Once the log has entries, the publication in the response may be this incarnation's own.
    if (response?.clusterId !== clusterId || !isLogEmpty()) return;
    const own = response.members.find((member) => member.id === self);
    if (own !== undefined && hasStarted(own, cluster)) lost(id);
    else this.#confirmed.add(id);
  }
}
