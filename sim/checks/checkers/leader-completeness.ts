import type { Index, MemberId, Term } from '../../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { MemberLogs } from './member-log.ts';

interface Committed {
  readonly index: Index;
  readonly term: Term;
  /** An upper bound on the term in which the entry was committed. It never decreases along the log. */
  readonly by: Term;
}

/**
 * Checks that an entry committed in a term is in the logs of the leaders of all later terms (Raft, figure 3).
 * It inspects the durable log of each member that becomes leader.
 */
export class LeaderCompleteness implements Checker {
  readonly name = 'leader-completeness';
  readonly factTypes: readonly FactType[] = [...MemberLogs.factTypes, 'entry-applied', 'role-changed'];
  exercised = false;
  readonly #logs = new MemberLogs();
  /** All applied, and therefore committed, entries in order. */
  readonly #committed: Committed[] = [];
  /** The highest term with an observed leader. A leader is always observed before it commits anything. */
  #newestTerm = 0 as Term;

  observe(observation: Observation): Violation | undefined {
    this.#logs.observe(observation);
    switch (observation.type) {
      case 'entry-applied': {
        const { index, term } = observation.entry;
        if (index <= (this.#committed.at(-1)?.index ?? 0)) return undefined;
        this.#committed.push({ index, term, by: Math.max(term, this.#newestTerm) as Term });
        return undefined;
      }
      case 'role-changed':
        if (observation.role !== 'leader') return undefined;
        this.#newestTerm = Math.max(this.#newestTerm, observation.term) as Term;
        return this.#check(observation.member, observation.term, observation.atMillis);
      default:
        return undefined;
    }
  }

  #check(member: MemberId, term: Term, atMillis: number): Violation | undefined {
    this.exercised ||= this.#committed.length > 0;
    const log = this.#logs.of(member);
    // Walk back from the newest entry to the snapshot. A leader with a slow disk may be observed only after
    // later leaders have committed entries, so those entries are skipped.
    for (let i = this.#committed.length - 1; i >= 0; i--) {
      const committed = this.#committed[i]!;
      if (committed.index <= log.snapshot.index) break;
      if (committed.by >= term || log.holds(committed.index, committed.term)) continue;
      const held = log.at(committed.index);
      const instead = held === undefined ? 'nothing' : `an entry of term ${held}`;
      const message = `${member} leads term ${term} with ${instead} at index ${committed.index}, where an entry of term ${committed.term} is committed`;
      return { checker: this.name, atMillis, message };
    }
    return undefined;
  }
}
