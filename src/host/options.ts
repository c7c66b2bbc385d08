import { parseDurationMillis } from '../base/duration.ts';
import { UserError } from '../base/user-error.ts';

/** Returns undefined unless `text` is an integer from `min` to `max`. */
export function parseInteger(text: string, min: number, max: number): number | undefined {
  // Require digits, because Number() also accepts '', 0x3 and 1e0.
  const value = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
  return Number.isInteger(value) && value >= min && value <= max ? value : undefined;
}

/** Parses the value of an integer flag. @throws UserError naming the flag and its valid range */
export function integerOption(flag: string, text: string, min: number, max: number): number {
  const value = parseInteger(text, min, max);
  if (value === undefined) {
    throw usageError(`invalid ${flag} ${JSON.stringify(text)}: expected an integer from ${min} to ${max}`);
  }
  return value;
}

const millisPerUnit = { milliseconds: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000, days: 86_400_000 };

/** The unit of a time flag's bare number, and the flag's limits in that unit. */
export type TimeRange = readonly [unit: keyof typeof millisPerUnit, min: number, max: number];

/** A larger unit allows fractions, so that its flag can be given `90s`. */
const isWhole = (unit: TimeRange[0]): boolean => millisPerUnit[unit] <= 1000;

/** Parses a bare number or a duration such as `90s`. Returns it in the range's unit, or undefined if it is invalid. */
export function parseTime(text: string, [unit, min, max]: TimeRange): number | undefined {
  const isBare = /^\d+(\.\d+)?$/.test(text);
  const value = isBare ? Number(text) : (parseDurationMillis(text) ?? Number.NaN) / millisPerUnit[unit];
  return value >= min && value <= max && (Number.isInteger(value) || !isWhole(unit)) ? value : undefined;
}

export function describeTime([unit, min, max]: TimeRange): string {
  const number = isWhole(unit) ? 'an integer' : 'a number';
  return `${number} from ${min} to ${max} (${unit}), or the same as a duration such as 90s or 2h`;
}

/** Parses the value of a time flag into the range's unit. @throws UserError naming the flag and its valid range */
export function timeOption(flag: string, text: string, ...range: TimeRange): number {
  const value = parseTime(text, range);
  if (value !== undefined) return value;
  throw usageError(`invalid ${flag} ${JSON.stringify(text)}: expected ${describeTime(range)}`);
}

/** Returns the error for an invalid command line, which exits with code 2. */
export function usageError(message: string): UserError {
  return new UserError(message, { exitCode: 2 });
}

/** Accumulates the values of a flag that can be repeated. */
export function collect(value: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, value];
}
