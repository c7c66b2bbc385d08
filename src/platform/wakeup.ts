import type { Clock } from './clock.ts';

/**
 * Lets one loop sleep until it is notified. A notification that arrives while the loop is working is not
 * lost.
 */
export class Wakeup {
  readonly #clock: Clock;
  #isNotified = false;
  #resume: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  notify(): void {
    this.#isNotified = true;
    this.#resume?.();
  }

  /** Resolves when notified, after `delayMillis` (which may be Infinity), or when `signal` aborts. */
  async wait(delayMillis: number, signal: AbortSignal): Promise<void> {
    if (!this.#isNotified && !signal.aborted) {
      await new Promise<void>((resolve) => {
        const timer = Number.isFinite(delayMillis)
          ? this.#clock.setTimer(Math.max(0, delayMillis), () => this.#resume?.())
          : undefined;
        const resume = (): void => {
          timer?.cancel();
          signal.removeEventListener('abort', resume);
          this.#resume = undefined;
          resolve();
        };
        this.#resume = resume;
        signal.addEventListener('abort', resume, { once: true });
      });
    }
    this.#isNotified = false;
  }
}
