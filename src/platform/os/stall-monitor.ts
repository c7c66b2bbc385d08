import type { Clock } from '../clock.ts';
import type { Logger } from '../logger.ts';

/** The interval of `check`, and therefore the most by which a logged duration is too long. */
export const stallCheckMillis = 100;
const loggedMillisMin = 1000;

/**
 * Logs when the event loop was blocked for over a second. It notices that from a late timer, so it covers all
 * code and adds no work to a request.
 */
export class StallMonitor {
  readonly #clock: Pick<Required<Clock>, 'monotonicMillis' | 'cpuMillis'>;
  #last: { readonly millis: number; readonly cpuMillis: number } | undefined;
  #longest: { readonly step: string; readonly stepMillis: number } | undefined;

  constructor(clock: Pick<Required<Clock>, 'monotonicMillis' | 'cpuMillis'>) {
    this.#clock = clock;
  }

  recordStep(step: string, millis: number): void {
    if (millis > (this.#longest?.stepMillis ?? 0)) this.#longest = { step, stepMillis: Math.round(millis) };
  }

  check(logger: Logger): void {
    const now = { millis: this.#clock.monotonicMillis(), cpuMillis: this.#clock.cpuMillis() };
    const last = this.#last ?? now;
    if (now.millis - last.millis > loggedMillisMin) {
      logger.warn('event loop was blocked', {
        millis: Math.round(now.millis - last.millis),
        cpuMillis: Math.round(now.cpuMillis - last.cpuMillis),
        ...(this.#longest ?? { step: 'unknown' }),
      });
    }
    this.#last = now;
    this.#longest = undefined;
  }
}
