import type { MemberId, Term } from '../../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/** Checks that at most one leader is elected in a given term (Raft, figure 3). */
export class ElectionSafety implements Checker {
  readonly name = 'election-safety';
  readonly factTypes: readonly FactType[] = ['role-changed'];
  exercised = false;
  readonly #leaders = new Map<Term, MemberId>();

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'role-changed' || observation.role !== 'leader') return undefined;
    this.exercised = true;
    const leader = this.#leaders.get(observation.term);
    this.#leaders.set(observation.term, leader ?? observation.member);
    if (leader === undefined || leader === observation.member) return undefined;
    const message = `term ${observation.term} has two leaders: ${leader} and ${observation.member}`;
    return { checker: this.name, atMillis: observation.atMillis, message };
  }
}
