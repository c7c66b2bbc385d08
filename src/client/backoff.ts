import { exponentialDelayMillis } from '../base/exponential-delay.ts';
import type { Random } from '../platform/random.ts';

export interface BackoffOptions {
  readonly baseMillis: number;
  readonly maxMillis: number;
}

/** client-go's reflector backoff: 800 ms, doubling up to 30 s. */
export const reflectorBackoff: BackoffOptions = { baseMillis: 800, maxMillis: 30_000 };

/**
 * Exponential backoff. Each delay is jittered over its upper half, so that clients that lost the same server
 * do not reconnect in lockstep.
 */
export class Backoff {
  readonly #random: Random;
  readonly #options: BackoffOptions;
  #failures = 0;

  constructor(random: Random, options: BackoffOptions) {
    this.#random = random;
    this.#options = options;
  }

  /** Returns the delay before the next attempt, in (base / 2, max]. */
  nextMillis(): number {
    const { baseMillis, maxMillis } = this.#options;
    const ceiling = exponentialDelayMillis(baseMillis, maxMillis, this.#failures++);
    return ceiling * (1 - this.#random.float() / 2);
  }

  /** Resets the delay to the base after a success. */
  reset(): void {
    this.#failures = 0;
  }
}
