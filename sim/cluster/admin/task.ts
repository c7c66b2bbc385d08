/** sim/cluster/admin is the cluster's administrator: it applies manifests and performs the steps that use the API. */

import type { Clock } from '../../../src/platform/clock.ts';

/** The time limit and the progress of one operation, such as a drain. */
export class Task {
  readonly clock: Clock;
  readonly timeoutMillis: number;
  /** Whether the latest request failed because the API is unavailable. */
  isFailing = false;
  readonly #deadlineMillis: number;
  readonly #released = Promise.withResolvers<void>();

  constructor(clock: Clock, timeoutMillis: number) {
    this.clock = clock;
    this.timeoutMillis = timeoutMillis;
    this.#deadlineMillis = clock.monotonicMillis() + timeoutMillis;
  }

  get isOverdue(): boolean {
    return this.clock.monotonicMillis() >= this.#deadlineMillis;
  }

  /** Resolves when the next operation may start, because this one has ended or only waits for the cluster. */
  get released(): Promise<void> {
    return this.#released.promise;
  }

  release(): void {
    this.#released.resolve();
  }
}
