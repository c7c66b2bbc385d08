import type { Message, MsgAppResp } from '../../../src/raft/messages.ts';
import {
  noMember,
  type ConfState,
  type Entry,
  type HardState,
  type MemberId,
  type Term,
} from '../../../src/raft/types.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { MemberLogs, type MemberLog } from './member-log.ts';
import { missingMajority } from './raft/majority.ts';
import { FactChecker } from './store/fact-checker.ts';

type DiskRead = Observation & { readonly type: 'disk-read' };

/**
 * Checks that a member's responses never depend on state that its disk could still lose (Raft, figure 2:
 * "respond after flushing to stable storage"). What is durable is read from the simulated disk. A member may:
 * - acknowledge entries only once they are durable on its disk;
 * - request or grant a vote only once the vote and its term are durable;
 * - apply an entry, and so respond to a client, only once it is durable on its own disk and on a majority;
 * - replace its vote only in a later term;
 * - remove entries from the end of its log only if they conflict with the leader's;
 * - replace entries by a snapshot only once the snapshot's state is durable;
 * - remove log segments only if the others hold its term, its vote, a snapshot and the entries after that;
 * - restart only with the term, the vote and the log that are durable.
 */
export class DurableBeforeAck extends FactChecker {
  readonly name = 'durable-before-ack';
  readonly factTypes: readonly FactType[] = [
    ...MemberLogs.factTypes,
    'message-sent',
    'entry-applied',
    'log-compacted',
    'segments-removed',
    'disk-read',
  ];
  readonly #logs = new MemberLogs();
  /** The term of the last entry of each append, by the leader's term and the entry's index. */
  readonly #sentTerms = new Map<number, Map<number, Term>>();
  /** The logs from before a damage. Their acknowledgements still count, because the member's votes respect them. */
  readonly #damagedLogs = new Map<MemberId, MemberLog>();
  /** The disk of the member that is starting. */
  #diskRead: DiskRead | undefined;
  /** The configurations before and after the latest membership change. */
  #previousConf: ConfState | undefined;
  #currentConf: ConfState | undefined;
  #newestApplied = 0;

  protected check(observation: Observation): string | undefined {
    const loss = this.#checkWrite(observation);
    if (observation.type === 'log-opened' && observation.hardState?.lost !== undefined) {
      const before = this.#logs.of(observation.member);
      const { index, term } = observation.hardState.lost;
      if (before.holds(index, term)) this.#damagedLogs.set(observation.member, before);
    }
    this.#logs.observe(observation);
    return loss ?? this.#check(observation);
  }

  /** Checks a write against the durable state that it replaces. */
  #checkWrite(observation: Observation): string | undefined {
    if (observation.type === 'entries-saved')
      return this.#checkTruncation(observation.member, observation.entries);
    if (observation.type !== 'hard-state-saved') return undefined;
    const { member, hardState } = observation;
    const before = this.#logs.hardStateOf(member);
    if (before === undefined || retainsVote(hardState, before.term, before.vote)) return undefined;
    return `${member} replaced ${hardStateText(before)} on its disk by ${hardStateText(hardState)}`;
  }

  #check(observation: Observation): string | undefined {
    switch (observation.type) {
      case 'message-sent':
        return this.#checkMessage(observation.message);
      case 'entry-applied':
        this.exercised = true;
        return (
          this.#checkApplied(observation.member, observation.entry) ??
          this.#checkCommit(observation.member, observation.entry, observation.confState)
        );
      case 'log-compacted': {
        const { member, index, durableApplied } = observation;
        if (durableApplied >= index) return undefined;
        return `${member} replaced its log up to entry ${index} by a snapshot, but the state on its disk ends at entry ${durableApplied}`;
      }
      case 'disk-read':
        this.#diskRead = observation;
        return this.#checkRetained(observation.member, observation.hardState, 'after a restart');
      case 'segments-removed': {
        const { member, hardState, completeIndex } = observation;
        const { lastIndex } = this.#logs.of(member);
        if (completeIndex < lastIndex)
          return `${member} removed log segments, so that its disk lacks entry ${completeIndex + 1} of ${lastIndex} and a snapshot of it`;
        return this.#checkRetained(member, hardState, 'after removing log segments');
      }
      case 'log-opened':
        this.#currentConf ??= observation.snapshot.confState;
        return this.#checkRecovered(observation.member);
      default:
        return undefined;
    }
  }

  #checkMessage(message: Message): string | undefined {
    switch (message.type) {
      case 'MsgApp': {
        const { term, index, logTerm, entries } = message;
        const sent = this.#sentTerms.get(term) ?? new Map<number, Term>();
        this.#sentTerms.set(term, sent.set(index + entries.length, entries.at(-1)?.term ?? logTerm));
        return undefined;
      }
      case 'MsgAppResp':
        return message.reject ? undefined : this.#checkAcknowledged(message);
      case 'MsgVote':
        return this.#checkVote(message.from, message.from, message.term);
      case 'MsgVoteResp':
        return message.reject ? undefined : this.#checkVote(message.from, message.to, message.term);
      default:
        return undefined;
    }
  }

  #checkAcknowledged({ from, to, term, index }: MsgAppResp): string | undefined {
    this.exercised = true;
    // The same sync may have stored the entries of a later leader, which replace the acknowledged ones.
    if ((this.#logs.hardStateOf(from)?.term ?? 0) > term) return undefined;
    const log = this.#logs.of(from);
    if (index > log.lastIndex)
      return `${from} acknowledged entries up to ${index} to ${to}, but its durable log ends at ${log.lastIndex}`;
    const sentTerm = this.#sentTerms.get(term)?.get(index);
    if (sentTerm === undefined || log.holds(index, sentTerm)) return undefined;
    return `${from} acknowledged entry ${index} of term ${sentTerm} to ${to}, but its disk has an entry of term ${log.at(index)} at that index`;
  }

  #checkTruncation(member: MemberId, entries: readonly Entry[]): string | undefined {
    const log = this.#logs.of(member);
    const { index, term } = entries.at(-1)!;
    if (index >= log.lastIndex || log.at(index) !== term) return undefined;
    return `${member} removed entries ${index + 1} to ${log.lastIndex} from its disk without a conflict, although it may have acknowledged them`;
  }

  #checkVote(voter: MemberId, candidate: MemberId, term: number): string | undefined {
    this.exercised = true;
    const durable = this.#logs.hardStateOf(voter);
    if (durable !== undefined && retainsVote(durable, term, candidate)) return undefined;
    return `${voter} voted for ${candidate} in term ${term}, but its disk has ${hardStateText(durable)}`;
  }

  /** Checks that the term and the vote that were durable are still on the disk. */
  #checkRetained(member: MemberId, hardState: HardState | undefined, occasion: string): string | undefined {
    const before = this.#logs.hardStateOf(member);
    if (before === undefined || before.term === 0) return undefined;
    if (hardState !== undefined && retainsVote(hardState, before.term, before.vote)) return undefined;
    return `${member} had synced ${hardStateText(before)}, but ${occasion} its disk has ${hardStateText(hardState)}`;
  }

  #checkRecovered(member: MemberId): string | undefined {
    const disk = this.#diskRead;
    this.#diskRead = undefined;
    if (disk?.member !== member) return undefined;
    const { lastIndex, lastTerm } = this.#logs.of(member);
    if (lastIndex !== disk.lastIndex || lastTerm !== disk.lastTerm) {
      return `${member} started with a log that ends with entry ${lastIndex} of term ${lastTerm}, but its durable log ends with entry ${disk.lastIndex} of term ${disk.lastTerm}`;
    }
    const recovered = this.#logs.hardStateOf(member);
    if (disk.hardState === undefined || hardStateText(recovered) === hardStateText(disk.hardState))
      return undefined;
    return `${member} started with ${hardStateText(recovered)}, but its disk has ${hardStateText(disk.hardState)}`;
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
      missingMajority(one, (each) =>
        [this.#logs.of(each), this.#damagedLogs.get(each)].some((log) => log?.holds(index, term) === true),
      ),
    );
    if (shortfalls.length === 0 || shortfalls.some((one) => one === undefined)) return undefined;
    const { have, of } = shortfalls[0]!;
    return `${member} applied entry ${index} of term ${term} without a durable majority: of ${of} members, only ${have.join(', ') || 'none'} had it on disk`;
  }
}

/** Reports whether a member with this hard state can no longer vote for anyone else in `term`. */
function retainsVote(durable: HardState, term: number, vote: MemberId): boolean {
  return durable.term > term || (durable.term === term && (vote === noMember || durable.vote === vote));
}

function hardStateText(hardState: HardState | undefined): string {
  if (hardState === undefined) return 'no hard state';
  const { term, vote } = hardState;
  return `term ${term} with ${vote === noMember ? 'no vote' : `a vote for ${vote}`}`;
}
