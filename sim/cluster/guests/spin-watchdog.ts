import { endlessEventError } from '../../engine/core/endless-event.ts';
import type { EventOwner, Watchdog } from '../../engine/core/event-loop.ts';
import { GuestError } from './guest-error.ts';
import type { Guest } from './scenario-guest.ts';

/** How far a process has fallen behind virtual time since the last request of its controller. */
interface Lag {
  readonly millis: number;
  readonly atMillis: number;
  readonly requests: number;
}

/** Fails a run in which a guest computes for too long, in one event or in many that are close together. */
export class SpinWatchdog implements Watchdog {
  readonly limitMillis: number;
  readonly #guests: readonly Guest[];
  readonly #lags = new WeakMap<EventOwner, Lag>();

  constructor(guests: readonly Guest[]) {
    this.#guests = guests;
    this.limitMillis = Math.max(...guests.map(({ spec }) => spec.spinLimitMillis));
  }

  errorOf(owner: EventOwner | undefined): Error {
    const limit = `${this.limitMillis / 1000} s of real time`;
    const guest = this.#guestOf(owner);
    if (guest === undefined) return endlessEventError(this.limitMillis);
    return new GuestError(
      'controller-spin',
      `controller ${guest.spec.name} computed for ${limit} with little or no waiting; ` +
        'look for a busy loop, because virtual time advances only while a controller waits, or raise `spinLimit`',
    );
  }

  isSpinning(owner: EventOwner, atMillis: number, realMillis: number): boolean {
    const requests = this.#guestOf(owner)?.requests;
    if (requests === undefined) return false;
    const last = this.#lags.get(owner);
    const before = last?.requests === requests ? Math.max(0, last.millis - (atMillis - last.atMillis)) : 0;
    this.#lags.set(owner, { millis: before + realMillis, atMillis, requests });
    return before + realMillis > this.limitMillis;
  }

  #guestOf(owner: EventOwner | undefined): Guest | undefined {
    return this.#guests.find((guest) => guest.runsAs(owner));
  }
}
