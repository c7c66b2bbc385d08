/** Parses durations in the syntax of Go's `time.ParseDuration`, such as `1h30m` or `-1.5s`. */

const nanosPerUnit: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1000n,
  // Go accepts both the micro sign (U+00B5) and the Greek letter mu (U+03BC).
  µs: 1000n,
  μs: 1000n,
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
};

const durationPattern = /^[+-]?(?:0|(?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|[uµμ]s|ms|s|m|h))+)$/;
/** One number and its unit. Captures the integer digits, the fractional digits and the unit. */
const termPattern = /(\d*)\.?(\d*)(ns|[uµμ]s|ms|s|m|h)/g;

/** Reports whether `text` has the syntax of a duration. Cheaper than parsing it. */
export function isDuration(text: string): boolean {
  return durationPattern.test(text);
}

/**
 * Returns the duration in nanoseconds, or undefined if the syntax is invalid. Unlike Go's, the result is not
 * limited to 64 bits.
 */
export function parseDurationNanos(text: string): bigint | undefined {
  if (!isDuration(text)) return undefined;
  let nanos = 0n;
  for (const [, whole = '', fraction = '', unit = ''] of text.matchAll(termPattern)) {
    const scale = nanosPerUnit[unit]!;
    nanos += BigInt(whole) * scale + (BigInt(fraction) * scale) / 10n ** BigInt(fraction.length);
  }
  return text.startsWith('-') ? -nanos : nanos;
}

/** Returns the duration in milliseconds, possibly fractional, or undefined if the syntax is invalid. */
export function parseDurationMillis(text: string): number | undefined {
  const nanos = parseDurationNanos(text);
  return nanos === undefined ? undefined : Number(nanos) / 1_000_000;
}
