import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/**
 * Bounds the number of elections after the first, because a cluster that keeps electing leaders is
 * unavailable.
 */
export class LeaderChanges implements Checker {
  readonly name = 'leader-changes';
  readonly factTypes: readonly FactType[] = ['role-changed'];
  exercised = false;
  readonly #max: number;
  #elected = -1;

  constructor(max: number) {
    this.#max = max;
  }

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'role-changed' || observation.role !== 'leader') return undefined;
    this.exercised = true;
    this.#elected++;
    if (this.#elected <= this.#max) return undefined;
    const message = `${observation.member} was elected in term ${observation.term}: leader change ${this.#elected} exceeds the limit of ${this.#max}`;
    return { checker: this.name, atMillis: observation.atMillis, message };
  }
}
