import { AssertionError } from '../../../src/base/assert.ts';
import type { Watchdog } from './event-loop.ts';

/** The real time that one event may take in a run without guests. Events of the largest clusters take seconds. */
const eventMillisMax = 60_000;

export function endlessEventError(limitMillis: number): AssertionError {
  return new AssertionError(`an event did not end within ${limitMillis / 1000} s of real time`);
}

/** Fails a run in which drydock's own code loops without waiting, which would otherwise stall a whole sweep. */
export const endlessEventWatchdog: Watchdog = {
  limitMillis: eventMillisMax,
  errorOf: () => endlessEventError(eventMillisMax),
  isSpinning: () => false,
};
