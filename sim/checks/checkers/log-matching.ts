import type { Entry, Index, MemberId, Term } from '../../../src/raft/types.ts';
import { hashBytes } from '../../engine/core/hash.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { MemberLogs } from './member-log.ts';
import { FactChecker } from './store/fact-checker.ts';

interface KnownEntry {
  readonly member: MemberId;
  readonly term: Term;
  readonly dataHash: number;
  /** The term of the preceding entry, or undefined if no log has shown it yet. */
  previousTerm: Term | undefined;
}

/**
 * Checks that two logs with an entry of the same index and term are identical up to that entry (Raft, figure
 * 3). By induction, it is enough to compare the entries' data and the terms of their predecessors.
 */
export class LogMatching extends FactChecker {
  readonly name = 'log-matching';
  readonly factTypes: readonly FactType[] = MemberLogs.factTypes;
  /** For each index, one item per term that had an entry there. */
  readonly #known: KnownEntry[][] = [];
  readonly #logs = new MemberLogs();

  protected check(observation: Observation): string | undefined {
    this.#logs.observe(observation);
    if (observation.type !== 'log-opened' && observation.type !== 'entries-saved') return undefined;
    const { member, entries } = observation;
    const before = entries[0] && this.#logs.of(member).at((entries[0].index - 1) as Index);
    let previousTerm = before === 'covered' ? undefined : before;
    for (const entry of entries) {
      const message = this.#compare(member, entry, previousTerm);
      if (message !== undefined) return message;
      previousTerm = entry.term;
    }
    return undefined;
  }

  #compare(
    member: MemberId,
    { index, term, data }: Entry,
    previousTerm: Term | undefined,
  ): string | undefined {
    const candidates = (this.#known[index] ??= []);
    const dataHash = hashBytes(data);
    const known = candidates.find((one) => one.term === term);
    if (known === undefined) {
      candidates.push({ member, term, dataHash, previousTerm });
      return undefined;
    }
    this.exercised = true;
    if (known.dataHash !== dataHash) {
      return `entry ${index} of term ${term} differs between ${known.member} and ${member}`;
    }
    if (known.previousTerm === undefined) known.previousTerm = previousTerm;
    else if (previousTerm !== undefined && known.previousTerm !== previousTerm) {
      return (
        `${known.member} and ${member} both have entry ${index} of term ${term}, ` +
        `but the preceding entries have terms ${known.previousTerm} and ${previousTerm}`
      );
    }
    return undefined;
  }
}
