import { assert } from '../../base/assert.ts';
import type { Clock, Timer } from '../clock.ts';

/** The longest delay that `setTimeout` accepts. A longer one fires immediately. */
const delayMillisMax = 2 ** 31 - 1;

/** A Clock built on the APIs that every JavaScript runtime has. */
export class BrowserClock implements Clock {
  wallMillis(): number {
    return Date.now();
  }

  monotonicMillis(): number {
    return performance.now();
  }

  setTimer(delayMillis: number, fire: () => void): Timer {
    assert(delayMillis >= 0, () => `invalid delay: ${delayMillis}`);
    // Runtimes truncate fractions and round the start time down, so a timer can fire almost 1 ms early.
    let remainingMillis = Math.ceil(delayMillis) + 1;
    let timeout: ReturnType<typeof setTimeout>;
    const arm = (): void => {
      const stepMillis = Math.min(remainingMillis, delayMillisMax);
      remainingMillis -= stepMillis;
      timeout = setTimeout(remainingMillis > 0 ? arm : fire, stepMillis);
    };
    arm();
    return { cancel: () => clearTimeout(timeout) };
  }

  sleep(delayMillis: number, signal?: AbortSignal): Promise<boolean> {
    if (signal?.aborted === true) return Promise.resolve(false);
    const slept = Promise.withResolvers<boolean>();
    const abort = (): void => {
      timer.cancel();
      slept.resolve(false);
    };
    const timer = this.setTimer(delayMillis, () => {
      signal?.removeEventListener('abort', abort);
      slept.resolve(true);
    });
    signal?.addEventListener('abort', abort, { once: true });
    return slept.promise;
  }
}
