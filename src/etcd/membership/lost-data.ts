/**
 * Keeps a member with an empty log from starting a second history. A member that restarts under its old ID without its
 * data has forgotten its votes and the entries that it acknowledged, so its vote can elect a leader that lacks
 * committed writes (Raft §5.4).
 *
 * An empty directory looks the same as a first start, so only the other members can tell the two apart. Every
 * member publishes its attributes through the log when it first starts, which it can only do once its own log
 * has entries. A member whose log is empty, and whose publication a peer knows, has therefore lost its data.
 *
 * Invariants, for a voter whose log is empty and that runs without `--start-with-majority`:
 * - L1: It takes part only after every other voter has responded, or enough voters with data that one of them is in
 *   each quorum. An empty peer does not count, because it may have lost its data too.
 * - L2: It helps to elect no member whose log is behind one of theirs, and follows no leader of an earlier term than
 *   theirs. This covers the entries that it may have acknowledged before its publication.
 */

import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Message } from '../../raft/messages.ts';
import type { Entry, MemberId } from '../../raft/types.ts';
import { hasStarted, peerOf, type ClusterConfig } from './cluster.ts';
import { queryMembers } from './joining.ts';
import type { ClusterMember } from './membership.ts';
import type { LogPosition, MembersResponse, Peer } from '../peer/protocol.ts';
import { decodeProposal } from '../member/proposal-codec.ts';

/** The minimum interval between two queries to one peer. */
const queryIntervalMillis = 250;
/** No further unknown member is queried once this many peers have been. */
const queriedPeersMax = 64;
/** When a waiting member first logs whom it waits for, and how often afterwards. */
const firstReportMillis = 1000;
const reportIntervalMillis = 5000;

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
  /** Accepts the response of any single peer, which gives up L1 and L2. */
  readonly startsWithMajority: boolean;
  /** The members according to the local log, or to the peer that a joining member has found. */
  readonly members: () => readonly ClusterMember[];
  readonly peer: (member: MemberId) => Peer | undefined;
  /** Whether this member's log has never received an entry or a snapshot from a leader. */
  readonly isLogEmpty: () => boolean;
  /** Whether this member started from other data than a peer whose `History.origin` is given. */
  readonly hasOtherOrigin: (origin: string | undefined) => boolean;
  /** Called when `peer` reports that this member has started before. */
  readonly lost: (peer: MemberId) => void;
  readonly isStopped: () => boolean;
}

/** While the log is empty, blocks Raft messages until the peers have confirmed that this member has never started. */
export class EmptyLogGuard {
  readonly #options: EmptyLogGuardOptions;
  /** The latest response of each peer that has confirmed it. */
  readonly #confirmed = new Map<MemberId, MembersResponse>();
  /** Why each of the other peers has not. */
  readonly #problems = new Map<MemberId, string>();
  /** When each peer may be queried again, on the monotonic clock. Infinity while a query is in flight. */
  readonly #nextQueryMillis = new Map<MemberId, number>();

  constructor(options: EmptyLogGuardOptions) {
    this.#options = options;
  }

  /** Logs whom this member waits for, until its log has entries. */
  async reportWait(): Promise<void> {
    const { platform, members, isLogEmpty, isStopped } = this.#options;
    for (let pauseMillis = firstReportMillis; isLogEmpty(); pauseMillis = reportIntervalMillis) {
      await platform.clock.sleep(pauseMillis);
      if (isStopped() || !isLogEmpty()) return;
      const awaited = this.#awaited(members());
      if (awaited.length === 0) continue;
      const names = awaited.map(({ id, name }) => name || id).join(' ');
      const problem = awaited
        .map(({ id, name }) => `${name || id}: ${this.#problems.get(id) ?? 'no response yet'}`)
        .join('; ');
      const remedy =
        'start those members with the same initial data. If this member has run before, stop it and find its data directory. If none of them has ever run, `drydock etcd --start-with-majority` does not wait';
      platform.logger.warn('waiting for members, because this one has no data', { names, problem, remedy });
    }
  }

  /** Whether Raft may process a message. If the log is empty, also queries the peers. */
  admits(message: Message): boolean {
    const { isLogEmpty, startsWithMajority } = this.#options;
    if (!isLogEmpty()) return true;
    // A peer that has confirmed is queried again, because it may have been lagging.
    this.query(message.from);
    const listing = this.#confirmed.get(message.from);
    if (listing === undefined) return false;
    if (startsWithMajority) return true;
    if (this.#awaited(listing.members).length > 0) return false;
    return this.#otherVoters(listing.members).every(({ id }) => {
      const log = this.#confirmed.get(id)?.log;
      return log === undefined || respects(message, log);
    });
  }

  /** Queries a peer, unless the log has entries or the peer was queried recently. */
  query(id: MemberId, listed?: ClusterMember): void {
    if (!this.#options.isLogEmpty()) return;
    const address = (this.#options.peer(id) ?? (listed && peerOf(listed)))?.address;
    if (address !== undefined) this.#queryAt(id, address);
  }

  /** Queries a member that was added after the initial ones. If all of those have lost their data, only it knows. */
  queryUnknown(id: MemberId, address: Address): void {
    if (this.#nextQueryMillis.has(id) || this.#nextQueryMillis.size < queriedPeersMax)
      this.#queryAt(id, address);
  }

  #queryAt(id: MemberId, address: Address): void {
    const { platform, isLogEmpty } = this.#options;
    if (!isLogEmpty() || platform.clock.monotonicMillis() < (this.#nextQueryMillis.get(id) ?? -Infinity))
      return;
    this.#nextQueryMillis.set(id, Infinity);
    void queryMembers(platform, address).then(
      (response) => this.#record(id, response),
      (error: unknown) => this.#record(id, error instanceof Error ? error.message : String(error)),
    );
  }

  /** Returns none for a learner, which is in no quorum. */
  #otherVoters(members: readonly ClusterMember[]): readonly ClusterMember[] {
    const { self } = this.#options;
    const voters = members.filter(({ learner }) => !learner);
    return voters.some(({ id }) => id === self) ? voters.filter(({ id }) => id !== self) : [];
  }

  /** Queries the other voters, and returns those whose response L1 still needs. */
  #awaited(members: readonly ClusterMember[]): readonly ClusterMember[] {
    const { cluster } = this.#options;
    const others = this.#otherVoters(members);
    for (const other of others) this.query(other.id, other);
    const witnesses = others.filter(({ id }) =>
      this.#confirmed.get(id)?.members.some((member) => hasStarted(member, cluster)),
    );
    return witnesses.length > others.length / 2 ? [] : others.filter(({ id }) => !this.#confirmed.has(id));
  }

  #record(id: MemberId, response: MembersResponse | string): void {
    const { platform, cluster, clusterId, self, isLogEmpty, hasOtherOrigin, lost } = this.#options;
    this.#nextQueryMillis.set(id, platform.clock.monotonicMillis() + queryIntervalMillis);
    // Once the log has entries, the publication in the response may be this incarnation's own.
    if (!isLogEmpty()) return;
    this.#confirmed.delete(id);
    if (typeof response === 'string') this.#problems.set(id, response);
    else if (response.clusterId !== clusterId)
      this.#problems.set(id, `it belongs to the cluster ${response.clusterId}`);
    else if (response.members.some((member) => member.id === self && hasStarted(member, cluster))) lost(id);
    else if (hasOtherOrigin(response.origin))
      this.#problems.set(id, 'it was not restored from the same snapshot as this member');
    else this.#confirmed.set(id, response);
  }
}

/** Checks a message against the log of one other voter (L2). */
function respects(message: Message, { term, lastTerm, lastIndex }: LogPosition): boolean {
  switch (message.type) {
    case 'MsgVote':
    case 'MsgPreVote':
      return message.logTerm > lastTerm || (message.logTerm === lastTerm && message.index >= lastIndex);
    // The candidate is this member.
    case 'MsgVoteResp':
    case 'MsgPreVoteResp':
      return lastTerm === 0;
    default:
      return message.term >= term;
  }
}
