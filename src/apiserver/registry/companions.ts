import type { Change } from '../storage/claims.ts';

/** What plugins want written together with an object, or not at all. One for each attempt to write it. */
export class Companions {
  readonly changes: Change[] = [];
  readonly #waiting: (() => void)[] = [];

  /** Calls `then` when the attempt is over, however it ended. */
  whenOver(then: () => void): void {
    this.#waiting.push(then);
  }

  over(): void {
    for (const then of this.#waiting.splice(0)) then();
  }
}
