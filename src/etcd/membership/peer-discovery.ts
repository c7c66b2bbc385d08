import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import { peerOf } from './cluster.ts';
import { queryMembers } from './joining.ts';
import type { ClusterMember } from './membership.ts';

export interface PeerDiscoveryOptions {
  readonly platform: Platform;
  readonly clusterId: string;
  /** The members that peers reported at startup, before the local log had any membership. */
  readonly initial: readonly ClusterMember[];
  /** Returns the members according to the local log. */
  readonly known: () => readonly ClusterMember[];
  readonly isRemoved: (id: MemberId) => boolean;
  /** Called when a new member has been discovered. */
  readonly changed: () => void;
}

/** The minimum interval between two lookups. */
const lookupIntervalMillis = 1000;

/**
 * Discovers members that the local log does not list yet. A lagging member may not know a peer that joined
 * recently and has become the leader. If it kept rejecting that peer, its log could never catch up. So it
 * queries the known members about an unknown peer, and accepts the peer if one of them lists it.
 */
export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions;
  readonly #discovered = new Map<MemberId, ClusterMember>();
  #lastLookupMillis = -Infinity;

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options;
    for (const member of options.initial) this.#discovered.set(member.id, member);
  }

  /**
   * Returns the members in the local log, followed by the discovered ones that it neither lists nor has
   * removed.
   */
  members(): readonly ClusterMember[] {
    const { known, isRemoved } = this.#options;
    const own = known();
    const ids = new Set(own.map(({ id }) => id));
    return [...own, ...[...this.#discovered.values()].filter(({ id }) => !ids.has(id) && !isRemoved(id))];
  }

  /** Starts a lookup of an unknown member that has connected, unless one was started recently. */
  lookUp(unknownId: MemberId): void {
    const { platform } = this.#options;
    const now = platform.clock.monotonicMillis();
    if (now - this.#lastLookupMillis < lookupIntervalMillis) return;
    this.#lastLookupMillis = now;
    void this.#query(unknownId);
  }

  async #query(unknownId: MemberId): Promise<void> {
    const { platform, clusterId, isRemoved, changed } = this.#options;
    // A member that has just joined has an empty log, and knows only discovered members.
    for (const member of this.members()) {
      const peer = peerOf(member);
      if (peer === undefined) continue;
      try {
        const listing = await queryMembers(platform, peer.address);
        if (listing.clusterId !== clusterId) continue;
        const found = listing.members.find(({ id }) => id === unknownId);
        if (found === undefined || isRemoved(unknownId)) continue;
        platform.logger.info('discovered member through a peer', { member: unknownId, by: member.id });
        this.#discovered.set(unknownId, found);
        changed();
        return;
      } catch (error) {
        // This peer is down, unreachable or not a member. Try the next one.
        platform.logger.debug('failed to query peer about an unknown member', {
          by: member.id,
          error: String(error),
        });
      }
    }
  }
}
