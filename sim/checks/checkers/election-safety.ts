import type { MemberId, Term } from '../../../src/raft/types.ts';
import type { FactType, Observation } from '../../cluster/observations.ts';
import { FactChecker } from './store/fact-checker.ts';

/** Checks that at most one leader is elected in a given term (Raft, figure 3). */
export class ElectionSafety extends FactChecker {
  readonly name = 'election-safety';
  readonly factTypes: readonly FactType[] = ['role-changed'];
  readonly #leaders = new Map<Term, MemberId>();

  protected check(observation: Observation): string | undefined {
    if (observation.type !== 'role-changed' || observation.role !== 'leader') return undefined;
    this.exercised = true;
    const leader = this.#leaders.get(observation.term);
    this.#leaders.set(observation.term, leader ?? observation.member);
    if (leader === undefined || leader === observation.member) return undefined;
    return `term ${observation.term} has two leaders: ${leader} and ${observation.member}`;
  }
}
