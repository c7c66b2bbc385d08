import { must } from '../../../src/base/assert.ts';
import type { Monitor, Unmet } from '../assertions/monitor.ts';
import type { FactType } from '../../cluster/observations.ts';

/** Base class for conditions on a scenario's final state that inspect the cluster directly. */
export abstract class FinalState implements Monitor {
  abstract readonly name: string;
  readonly factTypes: readonly FactType[] = [];

  get holds(): boolean {
    return this.difference() === undefined;
  }

  observe(): void {}

  explain(): Unmet {
    return { message: must(this.difference()) };
  }

  /** Describes how the current state differs from the expected one, or returns undefined if it matches. */
  protected abstract difference(): string | undefined;
}
