import type { MsgVoteResp } from '../../src/raft/messages.ts';
import { noMember, type ConfState, type Entry, type HardState, type MemberId } from '../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';
import { MemberLogs } from './member-log.ts';

/**
 * Checks that a member's responses never depend on state that its disk could still lose (Raft, figure 2:
 * "respond after flushing to stable storage"). A member may:
 * - acknowledge entries only once they are durable on its disk;
 * - grant a vote only once the vote and its term are durable;
 * - apply an entry, and so respond to a client, only once it is durable on its own disk and on a majority.
 */
export class DurableBeforeAck implements Checker {
  readonly name = 'durable-before-ack';
  readonly sees: readonly FactType[] = [
    ...MemberLogs.sees,
    'hard-state-saved',
    'message-sent',
    'entry-applied',
    'snapshot-installed',
  ];
  readonly #logs = new MemberLogs();
  readonly #hardStates = new Map<MemberId, HardState>();
  /** The configurations before and after the latest membership change. */
  #before: ConfState | undefined;
  #now: ConfState | undefined;
  #newestApplied = 0;

  observe(seen: Observation): Violation | undefined {
    this.#logs.observe(seen);
    switch (seen.type) {
      case 'log-opened':
        if (seen.hardState === undefined) this.#hardStates.delete(seen.member);
        else this.#hardStates.set(seen.member, seen.hardState);
        this.#now ??= seen.snapshot.confState;
        return undefined;
      case 'hard-state-saved':
        this.#hardStates.set(seen.member, seen.hardState);
        return undefined;
      case 'message-sent': {
        const { message, member, atMillis } = seen;
        if (message.type === 'MsgAppResp' && !message.reject) {
          const { lastIndex } = this.#logs.of(member);
          if (message.index <= lastIndex) return undefined;
          return this.#violation(
            atMillis,
            `${member} acknowledged entries up to ${message.index} to ${message.to}, but its durable log ends at ${lastIndex}`,
          );
        }
        if (message.type === 'MsgVoteResp' && !message.reject) {
          return this.#violation(atMillis, this.#judgeVote(member, message));
        }
        return undefined;
      }
      case 'entry-applied':
        return this.#violation(
          seen.atMillis,
          this.#judgeApplied(seen.member, seen.entry) ??
            this.#judgeCommit(seen.member, seen.entry, seen.confState),
        );
      default:
        return undefined;
    }
  }

  finish(): undefined {
    return undefined;
  }

  #judgeVote(member: MemberId, { term, to }: MsgVoteResp): string | undefined {
    const durable = this.#hardStates.get(member);
    if (durable?.term === term && durable.vote === to) return undefined;
    const instead =
      durable === undefined
        ? 'no hard state'
        : `term ${durable.term} with ${durable.vote === noMember ? 'no vote' : `a vote for ${durable.vote}`}`;
    return `${member} voted for ${to} in term ${term}, but its disk has ${instead}`;
  }

  /**
   * Checks that an entry is locally durable when it is applied, which is when the client gets its response.
   */
  #judgeApplied(member: MemberId, { index, term }: Entry): string | undefined {
    const log = this.#logs.of(member);
    if (log.holds(index, term)) return undefined;
    const instead = log.at(index) === undefined ? 'nothing' : `an entry of term ${log.at(index)}`;
    return `${member} applied entry ${index} of term ${term}, but its own disk has ${instead} at that index`;
  }

  /** Checks that an entry is durable on a majority when the first member applies it. */
  #judgeCommit(member: MemberId, { index, term, type }: Entry, confState?: ConfState): string | undefined {
    if (index <= this.#newestApplied) return undefined;
    this.#newestApplied = index;
    // An entry that precedes a membership change may still be committed by the previous configuration.
    const sayers = [this.#now, this.#before].filter((one) => one !== undefined);
    if (type === 'conf-change') {
      this.#before = this.#now;
      this.#now = confState;
    } else this.#now ??= confState;
    const ones = sayers.map((one) => missingMajority(one, (each) => this.#logs.of(each).holds(index, term)));
    if (ones.length === 0 || ones.some((one) => one === undefined)) return undefined;
    const { have, of } = ones[0]!;
    return `${member} applied entry ${index} of term ${term} without a durable majority: of ${of} members, only ${have.join(', ') || 'none'} had it on disk`;
  }

  #violation(atMillis: number, message: string | undefined): Violation | undefined {
    return message === undefined ? undefined : { checker: this.name, atMillis, message };
  }
}

/** Returns undefined if a majority has the entry. A joint configuration needs a majority in both halves. */
function missingMajority(
  { voters, votersOutgoing = [] }: ConfState,
  has: (member: MemberId) => boolean,
): { readonly have: readonly MemberId[]; readonly of: number } | undefined {
  for (const half of [voters, votersOutgoing]) {
    const have = half.filter(has);
    if (half.length > 0 && have.length * 2 <= half.length) return { have, of: half.length };
  }
  return undefined;
}
