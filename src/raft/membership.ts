import { jointVoteResult } from './quorum.ts';
import type { VoteResult } from './quorum.ts';
import { compareMembers } from './types.ts';
import type { ConfState, MemberId } from './types.ts';

/**
 * A ConfState with the sorted member lists that Raft needs. In a joint configuration, decisions need both
 * majorities (Raft §6).
 */
export class Membership {
  readonly confState: ConfState;
  readonly votersOutgoing: readonly MemberId[];
  /** The incoming and outgoing voters, sorted by id. */
  readonly voters: readonly MemberId[];
  /** All voters and learners, sorted by id. Broadcasts use this order. */
  readonly members: readonly MemberId[];

  constructor(confState: ConfState) {
    this.confState = confState;
    this.votersOutgoing = confState.votersOutgoing ?? [];
    this.voters = [...new Set([...confState.voters, ...this.votersOutgoing])].toSorted(compareMembers);
    this.members = [...this.voters, ...confState.learners].toSorted(compareMembers);
  }

  hasVoter(member: MemberId): boolean {
    return this.voters.includes(member);
  }

  voteResult(votes: ReadonlyMap<MemberId, boolean>): VoteResult {
    return jointVoteResult(this.confState.voters, this.votersOutgoing, votes);
  }
}
