import type { Checker, FactType, Violation } from '../cluster/observations.ts';

/** What a story must come to: nobody is judged on the way, and the run may end as soon as it holds. */
export abstract class FinalState implements Checker {
  abstract readonly name: string;
  /** None: it looks for itself when it is asked. */
  readonly sees: readonly FactType[] = [];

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

  /** What is not yet as it must be; undefined = nothing. */
  protected abstract difference(): string | undefined;
}
