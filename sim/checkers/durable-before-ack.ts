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
  readonly factTypes: readonly FactType[] = [
    ...MemberLogs.factTypes,
    'hard-state-saved',
    'message-sent',
    'entry-applied',
    'snapshot-installed',
  ];
  readonly #logs = new MemberLogs();
  readonly #hardStates = new Map<MemberId, HardState>();
  /** The configurations before and after the latest membership change. */
  #previousConf: ConfState | undefined;
  #currentConf: ConfState | undefined;
  #newestApplied = 0;

  observe(observation: Observation): Violation | undefined {
    this.#logs.observe(observation);
    switch (observation.type) {
      case 'log-opened':
        if (observation.hardState === undefined) this.#hardStates.delete(observation.member);
        else this.#hardStates.set(observation.member, observation.hardState);
        this.#currentConf ??= observation.snapshot.confState;
        return undefined;
      case 'hard-state-saved':
        this.#hardStates.set(observation.member, observation.hardState);
        return undefined;
      case 'message-sent': {
        const { message, member, atMillis } = observation;
        if (message.type === 'MsgAppResp' && !message.reject) {
          const { lastIndex } = this.#logs.of(member);
          if (message.index <= lastIndex) return undefined;
          return this.#violation(
            atMillis,
            `${member} acknowledged entries up to ${message.index} to ${message.to}, but its durable log ends at ${lastIndex}`,
          );
        }
        if (message.type === 'MsgVoteResp' && !message.reject) {
          return this.#violation(atMillis, this.#checkVote(member, message));
        }
        return undefined;
      }
      case 'entry-applied':
        return this.#violation(
          observation.atMillis,
          this.#checkApplied(observation.member, observation.entry) ??
            this.#checkCommit(observation.member, observation.entry, observation.confState),
        );
      default:
        return undefined;
    }
  }

  finish(): undefined {
    return undefined;
  }

  #checkVote(member: MemberId, { term, to }: MsgVoteResp): string | undefined {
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
  #checkApplied(member: MemberId, { index, term }: Entry): string | undefined {
    const log = this.#logs.of(member);
    if (log.holds(index, term)) return undefined;
    const instead = log.at(index) === undefined ? 'nothing' : `an entry of term ${log.at(index)}`;
    return `${member} applied entry ${index} of term ${term}, but its own disk has ${instead} at that index`;
  }

  /** Checks that an entry is durable on a majority when the first member applies it. */
  #checkCommit(member: MemberId, { index, term, type }: Entry, confState?: ConfState): string | undefined {
    if (index <= this.#newestApplied) return undefined;
    this.#newestApplied = index;
    // An entry that precedes a membership change may still be committed by the previous configuration.
    const configurations = [this.#currentConf, this.#previousConf].filter((one) => one !== undefined);
    if (type === 'conf-change') {
      this.#previousConf = this.#currentConf;
      this.#currentConf = confState;
    } else this.#currentConf ??= confState;
    const shortfalls = configurations.map((one) =>
      missingMajority(one, (each) => this.#logs.of(each).holds(index, term)),
    );
    if (shortfalls.length === 0 || shortfalls.some((one) => one === undefined)) return undefined;
    const { have, of } = shortfalls[0]!;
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
