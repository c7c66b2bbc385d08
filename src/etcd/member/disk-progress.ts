/**
 * Finds out whether a member is stalled: whether it waits for its disk much longer than a quorum does
 * (docs/design/storage.md). Time is counted in Raft ticks, so that a pause of the process is not a wait.
 */

import type { Message } from '../../raft/messages.ts';
import type { RawNode } from '../../raft/raw-node.ts';
import { noMember, type Index, type MemberId, type Term } from '../../raft/types.ts';
import type { DiskReport } from '../peer/protocol.ts';
import type { MemberContext } from './context.ts';

/** A stall takes two election timeouts, but at least this long. */
const stallMillisMin = 2000;
/** On equally slow disks, a write can wait for one fsync on one member and for two on another. */
const slownessFactor = 3;
/** Shorter waits are not reported, so that healthy members add nothing to their messages. */
const reportedMillisMin = 500;

/** Measures the wait for operations that finish in order, without reading the clock for each. */
class Backlog {
  started = 0;
  finished = 0;
  #awaited = 0;
  #ticks = 0;

  /** Returns for how many ticks an operation has been pending. */
  tick(): number {
    if (this.finished < this.#awaited) return ++this.#ticks;
    this.#awaited = this.started;
    return (this.#ticks = 0);
  }
}

interface PeerState {
  readonly report: DiskReport | undefined;
  readonly atMillis: number;
  /** When the peer last responded to a probe. */
  readonly respondedAtMillis: number;
}

export class DiskProgress {
  readonly logWrites = new Backlog();
  readonly backendWrites = new Backlog();
  readonly snapshotWrites = new Backlog();
  /** What this member adds to its Raft messages. */
  report: DiskReport | undefined;
  readonly #context: MemberContext;
  readonly #node: RawNode;
  readonly #stallMillis: number;
  readonly #peers = new Map<MemberId, PeerState>();
  readonly #listeners = new Set<(isStalled: boolean) => void>();
  #nowMillis = 0;
  /** The longest recent wait. A slow disk must not look fast just after it has finished a write. */
  #peak = { millis: 0, untilMillis: 0 };
  /** The end of the log when the current wait began. */
  #awaitedIndex = 0;
  #stalledUntilMillis = 0;
  /** The length of the wait that has stalled this member. Infinity once that wait has ended. */
  #stallingWaitMillis = Infinity;

  constructor(context: MemberContext, node: RawNode) {
    const { tickMillis, electionTicks } = context.options;
    this.#context = context;
    this.#node = node;
    this.#stallMillis = Math.max(stallMillisMin, 2 * electionTicks * tickMillis);
  }

  get isStalled(): boolean {
    return this.#nowMillis < this.#stalledUntilMillis;
  }

  /** Calls `listener` when `isStalled` changes, until the returned function is called. */
  subscribe(listener: (isStalled: boolean) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Records the report in a peer's Raft message. */
  received({ from, type }: Message, report: DiskReport | undefined): void {
    const atMillis = this.#nowMillis;
    const respondedAtMillis =
      type === 'MsgPreVoteResp' ? atMillis : (this.#peers.get(from)?.respondedAtMillis ?? -Infinity);
    this.#peers.set(from, { report, atMillis, respondedAtMillis });
  }

  isPeerStalled(member: MemberId): boolean {
    return this.#peers.get(member)?.report?.isStalled === true;
  }

  tick(): void {
    const { tickMillis } = this.#context.options;
    const wasStalled = this.isStalled;
    const nowMillis = (this.#nowMillis += tickMillis);
    for (const [member, { atMillis }] of this.#peers)
      if (nowMillis - atMillis > this.#stallMillis) this.#peers.delete(member);
    const ownMillis =
      tickMillis * Math.max(this.logWrites.tick(), this.backendWrites.tick(), this.snapshotWrites.tick());
    if (ownMillis === 0) this.#awaitedIndex = this.#node.lastIndex;
    if (ownMillis >= this.#peak.millis || nowMillis >= this.#peak.untilMillis)
      this.#peak = { millis: ownMillis, untilMillis: nowMillis + 2 * this.#stallMillis };
    const quorumMillis = this.#quorumWaitMillis(ownMillis);
    // The lower limit keeps a disk that is about as slow as the limit from flapping.
    const limitMillis = wasStalled ? this.#stallMillis / 2 : this.#stallMillis;
    // A stall lasts at least as long as its wait, even if no leader is left to compare with.
    const isLate =
      ownMillis >= Math.min(this.#stallingWaitMillis, limitMillis + slownessFactor * quorumMillis);
    this.#stallingWaitMillis = isLate ? ownMillis : Infinity;
    if (isLate) this.#stalledUntilMillis = nowMillis + this.#stallMillis;
    const { isStalled } = this;
    const waitMillis = this.#node.role === 'leader' ? quorumMillis : this.#peak.millis;
    if (this.isPeerStalled(this.#node.leader))
      this.report = { waitMillis, isStalled, canWin: this.#canWin() };
    else this.report = isStalled || waitMillis >= reportedMillisMin ? { waitMillis, isStalled } : undefined;
    if (isStalled !== wasStalled) this.#announce(isStalled);
  }

  /**
   * Returns the messages that a follower sends while it or its leader is stalled. They carry its report without
   * waiting for its disk, and the responses show whose votes it could get. A pre-vote for term 0 changes no state.
   */
  probes(): Message[] {
    const { id: from } = this.#context;
    const { role, leader } = this.#node;
    if (role !== 'follower' || leader === noMember || !(this.isStalled || this.isPeerStalled(leader)))
      return [];
    const { voters, learners } = this.#node.status().confState;
    const term = 0 as Term;
    return [...voters, ...learners]
      .filter((to) => to !== from && (this.isStalled || to !== leader))
      .map((to) => ({ type: 'MsgPreVote', from, to, term, index: 0 as Index, logTerm: term }));
  }

  /** Returns the voter to which a stalled leader hands over: of those that may succeed it, the one with the longest log. */
  successor(): MemberId | undefined {
    return this.#node
      .status()
      .progress.filter(({ id, learner }) => !learner && this.maySucceed(id))
      .toSorted((a, b) => b.match - a.match)[0]?.id;
  }

  /** A transfer cannot be undone, and a stalled leader cannot vote. So its successor must win without it. */
  maySucceed(member: MemberId): boolean {
    if (this.isPeerStalled(member)) return false;
    if (!this.isStalled) return true;
    return this.#peers.get(member)?.report?.canWin === true;
  }

  #canWin(): boolean {
    const { voters } = this.#node.status().confState;
    const wouldVote = (voter: MemberId): boolean => {
      if (voter === this.#context.id) return !this.isStalled;
      const respondedAtMillis = this.#peers.get(voter)?.respondedAtMillis ?? -Infinity;
      return !this.isPeerStalled(voter) && this.#nowMillis - respondedAtMillis <= this.#stallMillis / 2;
    };
    return voters.filter(wouldVote).length > voters.length / 2;
  }

  /** Returns the wait of the fastest quorum. Without evidence, another member counts as no faster than this one. */
  #quorumWaitMillis(ownMillis: number): number {
    const waitOf = (member: MemberId): number => {
      const peer = this.#peers.get(member);
      return peer === undefined ? this.#peak.millis : (peer.report?.waitMillis ?? 0);
    };
    if (this.#node.role !== 'leader') return waitOf(this.#node.leader);
    const waits = this.#node
      .status()
      .progress.filter(({ learner }) => !learner)
      .map(({ id, match }) => {
        if (id !== this.#context.id && !this.#peers.has(id)) return Infinity;
        // A follower that receives nothing reports no wait, so it must also have stored what this member waits for.
        return Math.max(waitOf(id), match < this.#awaitedIndex ? ownMillis : 0);
      })
      .toSorted((a, b) => a - b);
    return waits.slice(0, Math.floor(waits.length / 2) + 1).findLast(Number.isFinite) ?? ownMillis;
  }

  #announce(isStalled: boolean): void {
    const { logger, lastingErrors } = this.#context.platform;
    if (isStalled) {
      logger.warn('member is stalled by its disk, leaving requests to the other members');
      lastingErrors?.publish({
        component: 'disk',
        object: 'the store',
        cause: 'the member is stalled: its disk does not keep up with the others, so it rejects requests',
        remedy: 'repair the disk; the member then resumes by itself',
        isImmediate: true,
        lifetimeMillis: Infinity,
      });
    } else {
      logger.info('member is no longer stalled');
      lastingErrors?.clear('disk', 'the store');
    }
    for (const listener of this.#listeners) listener(isStalled);
  }
}
