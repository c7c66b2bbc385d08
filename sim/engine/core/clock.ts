import { assert } from '../../../src/base/assert.ts';
import type { Clock, Timer } from '../../../src/platform/clock.ts';
import type { EventHost, EventLoop } from './event-loop.ts';
import type { FaultHits } from './fault-hits.ts';
import type { Incarnation } from './incarnation.ts';

/** The initial error of a host's clock relative to simulation time. */
export interface ClockSettings {
  /** Wall clock time minus simulation time. */
  readonly offsetMillis: number;
  /** Speed of the host's oscillator: 1 is exact, and 1.0001 gains 100 ppm. */
  readonly rate: number;
}

/** Wall clock time at the start of every simulation: 2026-01-01T00:00:00Z. */
export const worldStartMillis = 1_767_225_600_000;

/** Added to each timer so that rounding errors cannot make it appear to fire early. */
const timerSlackMillis = 0.001;
/** The kind of the events whose delays follow the host's oscillator. */
const timerKind = 'timer';

/**
 * A host's clock: a settable wall clock, and an oscillator that drives both the wall clock and all timers.
 * Faults can be injected while the host runs. The clock persists across restarts.
 */
export class HostClock {
  readonly #host: EventHost;
  readonly #loop: EventLoop;
  readonly #hits: FaultHits;
  readonly #initialRate: number;
  #offsetMillis: number;
  #rate: number;
  /** The oscillator's reading and the simulation time at the last rate change. */
  #baseMillis: number;
  #setAtMillis: number;
  #strobe: Timer | undefined;
  /** The strobe's current contribution to the wall clock offset. */
  #strobeMillis = 0;
  /** The extremes that `offsetMillis` has had. */
  #offsetMillisMin: number;
  #offsetMillisMax: number;
  /** The value of `driftMillis` at the last rate change. */
  #baseDriftMillis = 0;

  constructor(host: EventHost, loop: EventLoop, hits: FaultHits, { offsetMillis, rate }: ClockSettings) {
    this.#host = host;
    this.#loop = loop;
    this.#hits = hits;
    this.#offsetMillis = offsetMillis;
    this.#offsetMillisMin = offsetMillis;
    this.#offsetMillisMax = offsetMillis;
    this.#rate = rate;
    this.#initialRate = rate;
    this.#setAtMillis = loop.nowMillis;
    this.#baseMillis = loop.nowMillis;
  }

  /** Wall clock minus the oscillator's reading. Setting it steps the wall clock. */
  get offsetMillis(): number {
    return this.#offsetMillis + this.#strobeMillis;
  }

  set offsetMillis(millis: number) {
    this.#hits.hit('clock-jump');
    this.#offsetMillis = millis - this.#strobeMillis;
    this.#recordOffset();
  }

  get rate(): number {
    return this.#rate;
  }

  set rate(rate: number) {
    assert(rate > 0, () => `invalid clock rate: ${rate}`);
    if (rate === this.#rate) return;
    this.#hits.hit('clock-rate');
    this.#baseDriftMillis = this.driftMillis;
    this.#baseMillis = this.oscillatorMillis();
    this.#setAtMillis = this.#loop.nowMillis;
    this.#loop.stretch(this.#host, timerKind, this.#rate / rate);
    this.#rate = rate;
  }

  /** The most by which faults have changed any duration that the oscillator has measured. */
  get driftMillis(): number {
    const elapsedMillis = this.#loop.nowMillis - this.#setAtMillis;
    return this.#baseDriftMillis + elapsedMillis * Math.abs(this.#rate - this.#initialRate);
  }

  /** The most by which faults have changed the difference between two readings of the wall clock. */
  get errorMillis(): number {
    return this.#offsetMillisMax - this.#offsetMillisMin + this.driftMillis;
  }

  /** Returns the elapsed simulation time as measured by this host. It is monotonic. */
  oscillatorMillis(): number {
    return this.#baseMillis + (this.#loop.nowMillis - this.#setAtMillis) * this.#rate;
  }

  wallMillis(): number {
    return Math.floor(worldStartMillis + this.oscillatorMillis() + this.offsetMillis);
  }

  /**
   * Toggles a wall clock offset of `byMillis` every `everyMillis` for `forMillis`, then removes it (Jepsen's
   * strobe).
   */
  strobe(byMillis: number, everyMillis: number, forMillis: number): void {
    this.#endStrobe();
    const endMillis = this.#loop.nowMillis + forMillis;
    const flip = (): void => {
      if (this.#loop.nowMillis >= endMillis) {
        this.#endStrobe();
        return;
      }
      this.#hits.hit('clock-strobe');
      this.#strobeMillis = this.#strobeMillis === 0 ? byMillis : 0;
      this.#recordOffset();
      this.#strobe = this.#loop.schedule(undefined, everyMillis, 'strobe', flip);
    };
    flip();
  }

  /**
   * Stops any strobe and restores the initial rate. Jumps are not undone, because they are not recorded as
   * faults.
   */
  clearFaults(): void {
    this.#endStrobe();
    this.rate = this.#initialRate;
  }

  #endStrobe(): void {
    this.#strobe?.cancel();
    this.#strobe = undefined;
    this.#strobeMillis = 0;
    this.#recordOffset();
  }

  #recordOffset(): void {
    this.#offsetMillisMin = Math.min(this.#offsetMillisMin, this.offsetMillis);
    this.#offsetMillisMax = Math.max(this.#offsetMillisMax, this.offsetMillis);
  }
}

/** The Clock of one incarnation. Timers follow the host's oscillator, as they do on a real host. */
export class SimulatedClock implements Clock {
  readonly #incarnation: Incarnation;
  readonly #host: HostClock;
  readonly #startMillis: number;

  constructor(incarnation: Incarnation, host: HostClock) {
    this.#incarnation = incarnation;
    this.#host = host;
    this.#startMillis = host.oscillatorMillis();
  }

  wallMillis(): number {
    return this.#host.wallMillis();
  }

  /** Returns the time since this incarnation started. */
  monotonicMillis(): number {
    return this.#host.oscillatorMillis() - this.#startMillis;
  }

  setTimer(delayMillis: number, fire: () => void): Timer {
    assert(delayMillis >= 0, () => `invalid timer delay: ${delayMillis}`);
    return this.#incarnation.after(delayMillis / this.#host.rate + timerSlackMillis, timerKind, fire);
  }

  sleep(delayMillis: number, signal?: AbortSignal): Promise<boolean> {
    if (signal === undefined)
      return new Promise((resolve) => this.setTimer(delayMillis, () => resolve(true)));
    return new Promise((resolve) => {
      if (signal.aborted) {
        resolve(false);
        return;
      }
      const wake = (slept: boolean) => {
        timer.cancel();
        signal.removeEventListener('abort', onAbort);
        resolve(slept);
      };
      const onAbort = () => {
        if (this.#incarnation.alive) wake(false);
      };
      const timer = this.setTimer(delayMillis, () => wake(true));
      signal.addEventListener('abort', onAbort);
    });
  }
}
