import type { Checker, FactType, Violation } from '../cluster/observations.ts';

/**
 * Base class for checkers of a scenario's final state. Intermediate states are not checked, and the run may
 * stop as soon as the condition holds.
 */
export abstract class FinalState implements Checker {
  abstract readonly name: string;
  /** Empty, because subclasses inspect the cluster directly. */
  readonly factTypes: readonly FactType[] = [];

  get holds(): boolean {
    return this.difference() === undefined;
  }

  observe(): undefined {
    return undefined;
  }

  finish(atMillis: number): Violation | undefined {
    const message = this.difference();
    return message === undefined ? undefined : { checker: this.name, atMillis, message };
  }

  /** Describes how the current state differs from the expected one, or returns undefined if it matches. */
  protected abstract difference(): string | undefined;
}
