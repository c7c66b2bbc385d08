import type { Clock } from '../../platform/clock.ts';
import { lateMillis, nodeSilenceMillis } from './decision.ts';

/** Detects that this process was paused or starved, which makes every other host look silent. */
export class StallDetector {
  readonly #clock: Clock;
  #ranAtMillis = -Infinity;
  #resumedAtMillis = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the process has failed to run at some point of the time that makes a node silent. */
  get hasStalled(): boolean {
    return this.#recordRun() - this.#resumedAtMillis < nodeSilenceMillis;
  }

  async run(signal: AbortSignal): Promise<void> {
    do {
      this.#recordRun();
    } while (await this.#clock.sleep(lateMillis / 2, signal));
  }

  #recordRun(): number {
    const nowMillis = this.#clock.monotonicMillis();
    if (nowMillis - this.#ranAtMillis > lateMillis) this.#resumedAtMillis = nowMillis;
    return (this.#ranAtMillis = nowMillis);
  }
}
