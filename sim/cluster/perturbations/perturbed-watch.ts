import type { Clock, Timer } from '../../../src/platform/clock.ts';
import { expiredEvent } from './interception.ts';

/** With this many chunks held, the watch stops reading, so that flow control slows the server down. */
const heldChunksMax = 10_000;

interface WatchSchedule {
  /** The virtual time in milliseconds. */
  now(): number;
  /** Called for each chunk that arrives. */
  arrived(): void;
  /** Returns when a chunk that arrived at `atMillis` is due, given the perturbations that are now active. */
  dueMillis(atMillis: number): number;
  closed(): void;
}

/** The body of a watch response, whose events a perturbation can delay or replace with an expiry. */
export class PerturbedWatch {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #clock: Clock;
  readonly #schedule: WatchSchedule;
  readonly #held: { readonly bytes: Uint8Array; readonly atMillis: number }[] = [];
  #state: 'open' | 'ended' | 'expired' | { readonly error: unknown } = 'open';
  #isReading = false;
  #wake: (() => void) | undefined;

  constructor(body: AsyncIterable<Uint8Array>, clock: Clock, schedule: WatchSchedule) {
    this.#source = body[Symbol.asyncIterator]();
    this.#clock = clock;
    this.#schedule = schedule;
  }

  get hasHeldEvents(): boolean {
    return this.#held.length > 0;
  }

  /** Drops the held events and ends the watch with status 410, so that the client has to list again. */
  expire(): void {
    this.#state = 'expired';
    this.reschedule();
  }

  /** Recomputes when the held events are due. It uses a timer, because the client may be paused or dead. */
  reschedule(): void {
    this.#clock.setTimer(0, () => this.#wake?.());
  }

  async *chunks(): AsyncGenerator<Uint8Array, void> {
    try {
      for (;;) {
        const state = this.#state;
        if (typeof state === 'object') throw state.error;
        if (state === 'expired') return yield expiredEvent;
        const [first] = this.#held;
        if (first === undefined && state === 'ended') return;
        void this.#read();
        const waitMillis = first && this.#schedule.dueMillis(first.atMillis) - this.#schedule.now();
        if (waitMillis === undefined || waitMillis > 0) await this.#sleep(waitMillis);
        else yield this.#held.shift()!.bytes;
      }
    } finally {
      this.#schedule.closed();
      await this.#source.return?.();
    }
  }

  /** Reads ahead of the client, so that each chunk is delayed from its arrival and delays do not add up. */
  async #read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    while (this.#state === 'open' && this.#held.length < heldChunksMax) {
      try {
        const { done, value } = await this.#source.next();
        if (done !== true) {
          this.#held.push({ bytes: value, atMillis: this.#schedule.now() });
          this.#schedule.arrived();
        } else if (this.#state === 'open') this.#state = 'ended';
      } catch (error) {
        this.#state = { error };
      }
      this.#wake?.();
    }
    this.#isReading = false;
  }

  /** Waits until something changes, or for at most `millis`. */
  async #sleep(millis: number | undefined): Promise<void> {
    let timer: Timer | undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      if (millis !== undefined) timer = this.#clock.setTimer(millis, resolve);
    });
    timer?.cancel();
  }
}
