import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import { peerOf } from './cluster.ts';
import { askMembers } from './joining.ts';
import type { ClusterMember } from './membership.ts';

export interface IntroductionsOptions {
  readonly platform: Platform;
  readonly clusterId: string;
  /** The members that peers reported at startup, before the local log had any membership. */
  readonly first: readonly ClusterMember[];
  /** Returns the members according to the local log. */
  readonly known: () => readonly ClusterMember[];
  readonly isRemoved: (id: MemberId) => boolean;
  /** Called when a new member has been discovered. */
  readonly changed: () => void;
}

/** The minimum interval between two lookups. */
const lookUpEveryMillis = 1000;

/**
 * Discovers members that the local log does not list yet. A lagging member may not know a peer that joined
 * recently and has become the leader. If it kept rejecting that peer, its log could never catch up. So it
 * queries the known members about an unknown peer, and accepts the peer if one of them lists it.
 */
export class Introductions {
  readonly #options: IntroductionsOptions;
  readonly #told = new Map<MemberId, ClusterMember>();
  #askedAtMillis = -Infinity;

  constructor(options: IntroductionsOptions) {
    this.#options = options;
    for (const member of options.first) this.#told.set(member.id, member);
  }

  /**
   * Returns the members in the local log, followed by the discovered ones that it neither lists nor has
   * removed.
   */
  members(): readonly ClusterMember[] {
    const { known, isRemoved } = this.#options;
    const own = known();
    const ids = new Set(own.map(({ id }) => id));
    return [...own, ...[...this.#told.values()].filter(({ id }) => !ids.has(id) && !isRemoved(id))];
  }

  /** Starts a lookup of an unknown member that has connected, unless one was started recently. */
  lookUp(stranger: MemberId): void {
    const { platform } = this.#options;
    const now = platform.clock.monotonicMillis();
    if (now - this.#askedAtMillis < lookUpEveryMillis) return;
    this.#askedAtMillis = now;
    void this.#ask(stranger);
  }

  async #ask(stranger: MemberId): Promise<void> {
    const { platform, clusterId, known, isRemoved, changed } = this.#options;
    for (const member of known()) {
      const peer = peerOf(member);
      if (peer === undefined) continue;
      try {
        const introduction = await askMembers(platform, peer.address);
        if (introduction.clusterId !== clusterId) continue;
        const found = introduction.members.find(({ id }) => id === stranger);
        if (found === undefined || isRemoved(stranger)) continue;
        platform.logger.info('discovered member through a peer', { member: stranger, by: member.id });
        this.#told.set(stranger, found);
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
