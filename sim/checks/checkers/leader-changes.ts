import type { MemberId } from '../../../src/raft/types.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/**
 * Bounds the number of elections after the first, because a cluster that keeps electing leaders is unavailable. A
 * leader that steps down counts also if the run ends without a successor.
 */
export class LeaderChanges implements Checker {
  readonly name = 'leader-changes';
  readonly factTypes: readonly FactType[] = ['role-changed'];
  exercised = false;
  readonly #max: number;
  #changes = -1;
  #leader: MemberId | undefined;
  #steppedDownMillis: number | undefined;

  constructor(max: number) {
    this.#max = max;
  }

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'role-changed') return undefined;
    const { member, role, term, atMillis } = observation;
    if (role !== 'leader') {
      if (member === this.#leader) this.#steppedDownMillis ??= atMillis;
      return undefined;
    }
    this.exercised = true;
    this.#leader = member;
    this.#steppedDownMillis = undefined;
    return this.#count(atMillis, `${member} was elected in term ${term}`);
  }

  finish(): Violation | undefined {
    if (this.#steppedDownMillis === undefined) return undefined;
    return this.#count(this.#steppedDownMillis, `${this.#leader} stepped down, and no member succeeded it`);
  }

  #count(atMillis: number, event: string): Violation | undefined {
    if (++this.#changes <= this.#max) return undefined;
    const message = `${event}: leader change ${this.#changes} exceeds the limit of ${this.#max}`;
    return { checker: this.name, atMillis, message };
  }
}
