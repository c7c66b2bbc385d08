import type { LeaderReads } from './leader-reads.ts';

/** One late round may be a stall that is over, and an election costs everybody an election timeout. */
const lateRoundsMax = 3;

/**
 * Whether a majority answers the leader in time. CheckQuorum asks only that answers come: a leader behind links that take
 * seconds hears them steadily, and keeps a healthy majority from electing one of its own. So a round of heartbeats is timed, as
 * in thesis §6.2, by the numbers that confirm reads.
 */
export class Pace {
  readonly #reads: LeaderReads;
  readonly #roundTicksMax: number;
  #round = 0;
  #elapsed = 0;
  #lateRounds = 0;

  constructor(reads: LeaderReads, roundTicksMax: number) {
    this.#reads = reads;
    this.#roundTicksMax = roundTicksMax;
  }

  /** False when the last `lateRoundsMax` rounds were all late. */
  tick(): boolean {
    if (++this.#elapsed < this.#roundTicksMax) return true;
    this.#elapsed = 0;
    this.#lateRounds = this.#reads.isConfirmed(this.#round) ? 0 : this.#lateRounds + 1;
    this.#round = this.#reads.forceRound();
    return this.#lateRounds < lateRoundsMax;
  }
}
