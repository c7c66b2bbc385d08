import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';

/** Caches the last result, because nearly every formatted time is the current time. */
let latest = { seconds: Number.NaN, text: '' };

/** RFC 3339 allows only the years 0000 to 9999. A zone offset can push a time outside this range. */
const secondsMin = -62_167_219_200;
const secondsMax = 253_402_300_799;

/** Formats a metav1.Time, which is RFC 3339 with whole seconds: `2026-11-23T15:04:05Z`. */
export function formatTime(millis: number): string {
  const seconds = Math.min(Math.max(Math.floor(millis / 1000), secondsMin), secondsMax);
  if (seconds !== latest.seconds)
    latest = { seconds, text: `${new Date(seconds * 1000).toISOString().slice(0, 19)}Z` };
  return latest.text;
}

/** Formats a metav1.MicroTime, which is RFC 3339 with microseconds: `2026-11-23T15:04:05.000000Z`. */
export function formatMicroTime(millis: number): string {
  return `${new Date(Math.floor(millis)).toISOString().slice(0, 23)}000Z`;
}

const rfc3339 = /^(\d{4})-(\d{2})-(\d{2})[Tt](\d{2}):(\d{2}):(\d{2})(\.\d+)?([Zz]|[+-]\d{2}:\d{2})$/;

/** Parses an RFC 3339 time, truncated to milliseconds. Returns undefined if it is invalid. */
export function parseTime(text: string): number | undefined {
  const match = rfc3339.exec(text);
  if (match === null) return undefined;
  const fraction = match[7] ?? '';
  const millis = fraction === '' ? '' : fraction.slice(0, 4);
  const value = Date.parse(`${text.slice(0, 19).toUpperCase()}${millis}${match[8]!.toUpperCase()}`);
  return Number.isNaN(value) ? undefined : value;
}

/** Go's zero time, which is serialized as null. */
const zeroMillis = -62_135_596_800_000;

/** Fast path: times that match these patterns are valid and already canonical. */
const plainTime = /^[12]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\dZ$/;
const plainMicroTime =
  /^[12]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{6}Z$/;

/** Returns the canonical form of a metav1.Time, or null for the zero time. Errors match Go's `time.Parse`. */
export function canonicalTime(text: string): Result<string | null, string> {
  if (plainTime.test(text)) return ok(text);
  const problem = timeProblem(text, 0);
  if (problem !== undefined) return err(problem);
  const millis = parseTime(text)!;
  if (millis === zeroMillis) return ok(null);
  return ok(text.length === 20 && text.endsWith('Z') ? text : formatTime(millis));
}

/** Returns the canonical form of a metav1.MicroTime, which must have exactly six fractional digits. */
export function canonicalMicroTime(text: string): Result<string | null, string> {
  if (plainMicroTime.test(text)) return ok(text);
  const problem = timeProblem(text, 6);
  if (problem !== undefined) return err(problem);
  const millis = parseTime(text)!;
  const digits = text.slice(20, 26);
  if (millis === zeroMillis && digits === '000000') return ok(null);
  return ok(text.endsWith('Z') ? text : `${formatTime(millis).slice(0, 19)}.${digits}Z`);
}

/** The elements of the layout 2006-01-02T15:04:05, each with its pattern and maximum value. */
const layoutParts: readonly (readonly [part: string, takes: RegExp, name?: string, max?: number])[] = [
  ['2006', /^\d{4}/],
  ['-', /^-/],
  ['01', /^\d{2}/, 'month', 12],
  ['-', /^-/],
  ['02', /^\d{2}/, 'day', 31],
  ['T', /^T/],
  ['15', /^\d{2}/, 'hour', 23],
  [':', /^:/],
  ['04', /^\d{2}/, 'minute', 59],
  [':', /^:/],
  ['05', /^\d{2}/, 'second', 59],
];

/**
 * Validates an RFC 3339 time with exactly `digits` fractional digits, or any number of them if `digits` is 0.
 */
function timeProblem(text: string, digits: number): string | undefined {
  const fraction = digits === 0 ? '' : `.${'0'.repeat(digits)}`;
  const cannotParse = (rest: string, part: string): string =>
    `parsing time ${JSON.stringify(text)} as "2006-01-02T15:04:05${fraction}Z07:00": ` +
    `cannot parse ${JSON.stringify(rest)} as "${part}"`;
  let rest = text;
  for (const [part, pattern, name, max = 99] of layoutParts) {
    const [matched] = pattern.exec(rest) ?? [];
    if (matched === undefined) return cannotParse(rest, part);
    const value = Number(matched);
    if (name !== undefined && (value > max || (value === 0 && max <= 31 && max !== 23))) {
      return `parsing time ${JSON.stringify(text)}: ${name} out of range`;
    }
    rest = rest.slice(matched.length);
  }
  const [matched = ''] = (digits === 0 ? /^\.\d+/ : new RegExp(`^\\.\\d{${digits}}`)).exec(rest) ?? [];
  if (digits > 0 && matched === '') return cannotParse(rest, fraction);
  rest = rest.slice(matched.length);
  const [zone] = /^(?:Z|[+-]\d{2}:\d{2})/.exec(rest) ?? [];
  if (zone === undefined) return cannotParse(rest, 'Z07:00');
  if (zone.length < rest.length) {
    return `parsing time ${JSON.stringify(text)}: extra text: ${JSON.stringify(rest.slice(zone.length))}`;
  }
  const day = Number(text.slice(8, 10));
  const inMonth = new Date(Date.UTC(Number(text.slice(0, 4)), Number(text.slice(5, 7)), 0)).getUTCDate();
  if (day > inMonth) return `parsing time ${JSON.stringify(text)}: day out of range`;
  return parseTime(text) === undefined ? cannotParse(rest, 'Z07:00') : undefined;
}
