import type { Message } from '../../../../src/raft/messages.ts';
import type { HardState, Index, LogPosition, MemberId } from '../../../../src/raft/types.ts';
import type { MemberLog, MemberLogs } from '../member-log.ts';

interface Vote {
  readonly term: number;
  readonly candidate: MemberId;
}

/**
 * Tracks what each member has acknowledged and voted for, so that a member whose log is damaged can be held to it. It
 * does not rely on what the member itself reports as lost.
 */
export class ForgottenState {
  readonly #logs: MemberLogs;
  readonly #acknowledged = new Map<MemberId, LogPosition>();
  readonly #votes = new Map<MemberId, Vote>();
  /** The last acknowledged entry of each damaged log, until the log has reached it again. */
  readonly #owed = new Map<MemberId, LogPosition>();
  readonly #damaged = new Set<MemberId>();

  constructor(logs: MemberLogs) {
    this.#logs = logs;
  }

  sent(message: Message): void {
    const { from, term } = message;
    if (message.type === 'MsgAppResp' && !message.reject) this.acknowledged(from, message.index);
    else if (message.type === 'MsgVote') this.#votes.set(from, { term, candidate: from });
    else if (message.type === 'MsgVoteResp' && !message.reject)
      this.#votes.set(from, { term, candidate: message.to });
  }

  /** Records that a member has acknowledged or applied its durable entry at `index`. */
  acknowledged(member: MemberId, index: Index): void {
    const log = this.#logs.of(member);
    const term = log.at(index);
    const before = this.#acknowledged.get(member);
    if (typeof term !== 'number') return;
    if (before === undefined || index > before.index || !log.holds(before.index, before.term))
      this.#acknowledged.set(member, { index, term });
  }

  damaged(member: MemberId): void {
    this.#damaged.add(member);
    const last = this.#acknowledged.get(member);
    if (last !== undefined && !this.#owed.has(member) && this.#logs.of(member).holds(last.index, last.term))
      this.#owed.set(member, last);
  }

  /** Must be called after each change of a member's durable log. */
  logChanged(member: MemberId): void {
    const owed = this.#owed.get(member);
    if (owed !== undefined && reaches(endOf(this.#logs.of(member)), owed)) this.#owed.delete(member);
  }

  /** Checks that a member has started with the last vote that it sent before its log was damaged. */
  checkStart(member: MemberId, hardState: HardState | undefined): string | undefined {
    const vote = this.#votes.get(member);
    if (!this.#damaged.delete(member) || vote === undefined) return undefined;
    const term = hardState?.term ?? 0;
    if (term > vote.term || (term === vote.term && hardState?.vote === vote.candidate)) return undefined;
    return `${member} forgot its vote for ${vote.candidate} in term ${vote.term} when its log was damaged`;
  }

  /** Checks a vote, or a candidate's own campaign, for a log that ends at `last`. */
  checkSupport(voter: MemberId, candidate: MemberId, last: LogPosition): string | undefined {
    const owed = this.#owed.get(voter);
    if (owed === undefined || reaches(last, owed)) return undefined;
    return `${voter} supported the election of ${candidate}, whose log ends with entry ${last.index} of term ${last.term}, although it had acknowledged entry ${owed.index} of term ${owed.term} before its log was damaged`;
  }
}

function endOf({ lastIndex: index, lastTerm: term }: MemberLog): LogPosition {
  return { index, term };
}

function reaches(last: LogPosition, owed: LogPosition): boolean {
  return last.term > owed.term || (last.term === owed.term && last.index >= owed.index);
}
