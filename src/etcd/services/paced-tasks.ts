import type { Clock } from '../../platform/clock.ts';

/** The most tasks that run in one iteration of the event loop. */
const tasksPerIterationMax = 5000;

/**
 * Runs small tasks at once, except in a burst: a connection with 100,000 watches that closes would otherwise
 * stall the member. Tasks run in order.
 */
export class PacedTasks {
  readonly #clock: Clock;
  /** The tasks that wait for a later iteration, or undefined if there is no burst. */
  #waiting: (() => void)[] | undefined;
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run(task: () => void): void {
    if (this.#waiting !== undefined) {
      this.#waiting.push(task);
      return;
    }
    if (++this.#count === tasksPerIterationMax) this.#defer([]);
    task();
  }

  #defer(waiting: (() => void)[]): void {
    this.#waiting = waiting;
    this.#count = 0;
    this.#clock.setTimer(0, () => {
      const tasks = waiting.splice(0, tasksPerIterationMax);
      if (waiting.length > 0) this.#defer(waiting);
      else this.#waiting = undefined;
      for (const task of tasks) task();
    });
  }
}
