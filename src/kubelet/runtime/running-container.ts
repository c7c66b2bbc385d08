import { deferred } from '../../base/deferred.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { KeptProcess } from '../../platform/processes.ts';
import type { ContainerLog } from './container-log.ts';

/** A container's program while it runs, and how it is being stopped. */
export class RunningContainer {
  readonly program: KeptProcess;
  readonly log: ContainerLog;
  readonly #clock: Clock;
  readonly #signal: (how: 'stop' | 'kill') => Promise<void>;
  readonly #ended = deferred<void>();
  #killTimer: Timer | undefined;
  #killAtMillis = Number.POSITIVE_INFINITY;

  constructor(
    clock: Clock,
    program: KeptProcess,
    log: ContainerLog,
    signal: (how: 'stop' | 'kill') => Promise<void>,
  ) {
    this.#clock = clock;
    this.#signal = signal;
    this.program = program;
    this.log = log;
  }

  /** Resolves when it is written down that it has ended. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Asks it to end, then kills it; the earliest time that was asked for counts. Resolves when it is written down that it has ended. */
  async stop(timeoutMillis: number): Promise<void> {
    const killAtMillis = this.#clock.monotonicMillis() + timeoutMillis;
    if (killAtMillis < this.#killAtMillis) {
      const isFirst = this.#killTimer === undefined;
      this.#killTimer?.cancel();
      this.#killAtMillis = killAtMillis;
      if (timeoutMillis > 0) {
        const killed = new Promise<void>((resolve) => {
          this.#killTimer = this.#clock.setTimer(timeoutMillis, () => resolve(this.#kill()));
        });
        // `killed` never settles if the timer is cancelled.
        await Promise.all([Promise.race([killed, this.#ended.promise]), isFirst && this.#signal('stop')]);
      } else {
        await this.#kill();
      }
    }
    await this.#ended.promise;
  }

  async #kill(): Promise<void> {
    try {
      await this.#signal('kill');
    } catch (error) {
      // Lets the next call of `stop` try again.
      this.#killAtMillis = Number.POSITIVE_INFINITY;
      throw error;
    }
  }

  /** To be called when its end is written down. */
  markEnded(): void {
    this.#killTimer?.cancel();
    this.#ended.resolve();
  }

  /** Leaves it running. */
  async release(): Promise<void> {
    this.#killTimer?.cancel();
    await this.log.release();
    this.program.release();
  }
}
