/**
 * Returns the delay after `failures` earlier failures: `baseMillis`, doubled for each one, up to `maxMillis`.
 */
export function exponentialDelayMillis(baseMillis: number, maxMillis: number, failures: number): number {
  // The exponent is capped because 2 ** 1024 is Infinity, and a base of 0 would then give NaN.
  return Math.min(maxMillis, baseMillis * 2 ** Math.min(failures, 32));
}
