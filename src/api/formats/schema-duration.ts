import { parseDuration } from '../cel/library/time.ts';
import { Duration } from '../cel/values.ts';

const second = 1_000_000_000n;
const day = 24n * 3600n * second;

/** Units in nanoseconds. Each matches its abbreviation or a prefix of its full name. */
const units: readonly (readonly [name: RegExp, nanos: bigint])[] = [
  [/^(ns$|nano)/, 1n],
  [/^([uµ]s$|micro)/, 1000n],
  [/^(ms$|milli)/, 1_000_000n],
  [/^(s$|sec)/, second],
  [/^(m$|min)/, 60n * second],
  [/^(hr?$|hour)/, 3600n * second],
  [/^(d$|day)/, day],
  [/^(wk?$|week)/, 7n * day],
];

/** Any number with this many digits fits in an int64. */
const digitsMax = 18;

/**
 * Parses a string of `format: duration`: a Go duration, or counts with units such as `2 days`. Other text
 * between the terms is ignored.
 */
export function parseSchemaDuration(text: string): Duration | undefined {
  const plain = parseDuration(text);
  if (plain !== undefined) return plain;
  let nanos: bigint | undefined;
  for (const [, count = '', word = ''] of text.toLowerCase().matchAll(/(?<!\d)(\d+)\s*([a-zµ]+)/g)) {
    if (count.length > digitsMax) return undefined;
    const unit = units.find(([name]) => name.test(word));
    if (unit !== undefined) nanos = (nanos ?? 0n) + BigInt(count) * unit[1];
  }
  // Wraps around on overflow, as in Go.
  return nanos === undefined ? undefined : new Duration(BigInt.asIntN(64, nanos));
}
