/**
 * Times the rounds of a policy's `deschedule` hooks in a replay. The first is one interval after the start.
 *
 * Invariant: a late round is not made up for. The next one is a whole interval after it.
 */

import { deschedulersOf, type Descheduler } from '../../../src/scheduler/descheduling.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';

export class DeschedulingRounds {
  readonly #rounds: { readonly descheduler: Descheduler; atMillis: number }[];

  constructor(profile: Profile, nowMillis: number) {
    this.#rounds = deschedulersOf(profile).map((descheduler) => ({
      descheduler,
      atMillis: nowMillis + descheduler.intervalMillis,
    }));
  }

  get nextMillis(): number {
    return this.#rounds.reduce((earliest, { atMillis }) => Math.min(earliest, atMillis), Infinity);
  }

  /** Returns the deschedulers whose round is due, and plans their next one. */
  takeDue(nowMillis: number): readonly Descheduler[] {
    const due = this.#rounds.filter(({ atMillis }) => atMillis <= nowMillis);
    for (const round of due) round.atMillis = nowMillis + round.descheduler.intervalMillis;
    return due.map(({ descheduler }) => descheduler);
  }
}
