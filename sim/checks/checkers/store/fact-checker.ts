import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';

/** A checker that validates each fact when it arrives, and whose violations have only a message. */
export abstract class FactChecker implements Checker {
  abstract readonly name: string;
  abstract readonly factTypes: readonly FactType[];
  exercised = false;

  /** Returns the message of a violation, if the fact shows one. */
  protected abstract check(fact: Observation, state: ClusterState): string | undefined;

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    const message = this.check(fact, state);
    return message === undefined ? undefined : { checker: this.name, atMillis: fact.atMillis, message };
  }
}
