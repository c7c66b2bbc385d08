import type { Clock, Timer } from '../../platform/clock.ts';
import type { DetachedProcess } from '../../platform/processes.ts';
import type { ContainerLog } from './container-log.ts';

/** The process and log of a running container, and the progress of stopping it. */
export class RunningContainer {
  readonly program: DetachedProcess;
  readonly log: ContainerLog;
  readonly #clock: Clock;
  readonly #signal: (action: 'stop' | 'kill') => Promise<void>;
  readonly #exited = Promise.withResolvers<void>();
  #killTimer: Timer | undefined;
  #killAtMillis = Number.POSITIVE_INFINITY;
  /** Settles when SIGKILL has been sent or has failed. It never settles if its timer is cancelled. */
  #killed: Promise<void> | undefined;
  #terminated: Promise<void> | undefined;

  constructor(
    clock: Clock,
    program: DetachedProcess,
    log: ContainerLog,
    signal: (action: 'stop' | 'kill') => Promise<void>,
  ) {
    this.#clock = clock;
    this.#signal = signal;
    this.program = program;
    this.log = log;
  }

  /** Resolves once the container's exit has been recorded. */
  get exited(): Promise<void> {
    return this.#exited.promise;
  }

  /**
   * Sends the stop signal, then SIGKILL after the timeout. Across calls, the earliest deadline applies.
   * Resolves once the exit has been recorded.
   */
  async stop(timeoutMillis: number): Promise<void> {
    const killAtMillis = this.#clock.monotonicMillis() + timeoutMillis;
    if (killAtMillis < this.#killAtMillis) {
      this.#killTimer?.cancel();
      this.#killAtMillis = killAtMillis;
      this.#killed = new Promise<void>((resolve) => {
        if (timeoutMillis <= 0) resolve(this.#kill());
        else this.#killTimer = this.#clock.setTimer(timeoutMillis, () => resolve(this.#kill()));
      });
    }
    // The call that set the deadline may have failed already, so each one reports a failed SIGKILL.
    await Promise.all([
      Promise.race([this.#killed, this.#exited.promise]),
      timeoutMillis > 0 && this.#terminate(),
    ]);
    await this.#exited.promise;
  }

  /** Sends the stop signal once, and again only if that has failed. */
  #terminate(): Promise<void> {
    return (this.#terminated ??= this.#signal('stop').catch((error: unknown) => {
      this.#terminated = undefined;
      throw error;
    }));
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

  /** Must be called once the container's exit has been recorded. */
  markExited(): void {
    this.#killTimer?.cancel();
    this.#exited.resolve();
  }

  /** Stops tracking the container and leaves it running. */
  async release(): Promise<void> {
    this.#killTimer?.cancel();
    await this.log.release();
    this.program.release();
  }
}
