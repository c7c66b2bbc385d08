import { parseDuration } from '../cel/library/time.ts';
import { Duration } from '../cel/values.ts';

const second = 1_000_000_000n;
const day = 24n * 3600n * second;

/** In nanoseconds, by their short names and by how their long ones begin. */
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

/** What an int64 always holds. */
const digitsMax = 18;

/** A text of `format: duration`: one of Go's, or counts with units, as in `2 days`. Whatever stands between those is passed over. */
export function parseSchemaDuration(text: string): Duration | undefined {
  const plain = parseDuration(text);
  if (plain !== undefined) return plain;
  let nanos: bigint | undefined;
  for (const [, count = '', word = ''] of text.toLowerCase().matchAll(/(?<!\d)(\d+)\s*([a-zµ]+)/g)) {
    if (count.length > digitsMax) return undefined;
    const unit = units.find(([name]) => name.test(word));
    if (unit !== undefined) nanos = (nanos ?? 0n) + BigInt(count) * unit[1];
  }
  // It overflows as Go's does.
  return nanos === undefined ? undefined : new Duration(BigInt.asIntN(64, nanos));
}
