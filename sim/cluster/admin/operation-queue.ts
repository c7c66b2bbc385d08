import type { Clock } from '../../../src/platform/clock.ts';
import { ScenarioError } from '../input/scenario-error.ts';
import { Task } from './task.ts';

/** How long the timeline waits for an operation before it checks whether a fault may be blocking it. */
const stallMillis = 1000;

/**
 * Runs the operator's steps beside the timeline. They reach the API in the order of the timeline, but one that
 * only waits, such as a drain that a disruption budget blocks, lets the next one start.
 */
export class OperationQueue {
  readonly #clock: Clock;
  /** The tasks that have not ended, with their results. The timeline's length bounds their number. */
  readonly #pending = new Map<Task, Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts an operation after the earlier ones have been released. `onError` handles its failure. */
  start(
    timeoutMillis: number,
    operate: (task: Task) => Promise<void>,
    onError: (error: unknown) => void,
  ): Promise<void> {
    const task = new Task(this.#clock, timeoutMillis);
    const earlier = Promise.all([...this.#pending.keys()].map(({ released }) => released));
    const run = async (): Promise<void> => {
      if (!(await this.#settlesWithin(earlier, timeoutMillis))) {
        throw new ScenarioError(`timed out after ${timeoutMillis / 1000}s behind an earlier operation`);
      }
      await operate(task);
    };
    const ended = run()
      .catch(onError)
      .finally(() => {
        task.release();
        this.#pending.delete(task);
      });
    this.#pending.set(task, ended);
    return ended;
  }

  /**
   * Waits for an operation and returns true. Returns false instead if it takes long while the API is unavailable
   * or `hasFaults` is true.
   */
  async awaitUnlessStalled(ended: Promise<void>, hasFaults: () => boolean): Promise<boolean> {
    while (!(await this.#settlesWithin(ended, stallMillis))) {
      if (hasFaults() || [...this.#pending.keys()].some(({ isFailing }) => isFailing)) return false;
    }
    return true;
  }

  /** Waits until all operations have ended. */
  async drained(): Promise<void> {
    await Promise.all(this.#pending.values());
  }

  async #settlesWithin(promise: Promise<unknown>, millis: number): Promise<boolean> {
    const timer = new AbortController();
    try {
      return await Promise.race([
        promise.then(() => true),
        this.#clock.sleep(millis, timer.signal).then(() => false),
      ]);
    } finally {
      timer.abort();
    }
  }
}
