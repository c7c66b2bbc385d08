import { parseTime } from '../api/formats/time.ts';
import type { Clock } from '../platform/clock.ts';

/** API servers accept a token this long before and after its lifetime. */
const leewayMillis = 60_000;
/** Limits the rate of token requests while a clock stays wrong. */
const ageMillisMin = 10_000;

/** The dates of a service account token. */
export interface TokenDates {
  readonly expirationTimestamp: string;
  /** When the token was requested, on the monotonic clock. */
  readonly requestedAtMillis: number;
  readonly lifetimeMillis: number;
}

/**
 * Reports whether the token should be replaced because its dates disagree with the wall clock. A token that a server
 * issued with a wrong clock is rejected once that clock is corrected.
 */
export function isMisdated(clock: Clock, token: TokenDates): boolean {
  const ageMillis = clock.monotonicMillis() - token.requestedAtMillis;
  const expiryMillis = parseTime(token.expirationTimestamp);
  if (ageMillis < ageMillisMin || expiryMillis === undefined) return false;
  const wallAgeMillis = clock.wallMillis() - (expiryMillis - token.lifetimeMillis);
  return Math.abs(wallAgeMillis - ageMillis) > leewayMillis;
}
