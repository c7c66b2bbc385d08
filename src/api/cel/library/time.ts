import { parseDurationNanos } from '../../../base/duration.ts';
import { memoized } from '../../../base/memo.ts';
import { spend } from '../effort.ts';
import { EvaluationError } from '../failure.ts';
import { member } from '../functions.ts';
import type { Library, Overload } from '../functions.ts';
import { intMax, intMin } from '../lexer.ts';
import { duration, int, string, timestamp } from '../types.ts';
import { Duration, Timestamp } from '../values.ts';

const nanosPerMilli = 1_000_000n;
const nanosPerSecond = 1_000_000_000n;
/** The valid range is 0001-01-01 to 9999-12-31T23:59:59.999999999Z. */
const timestampMin = -62_135_596_800n * nanosPerSecond;
const timestampMax = 253_402_300_800n * nanosPerSecond - 1n;

export function checkedTimestamp(nanos: bigint): Timestamp {
  if (nanos < timestampMin || nanos > timestampMax) throw new EvaluationError('timestamp overflow');
  return new Timestamp(nanos);
}

const rfc3339 = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:[.,](\d{1,9})\d*)?(Z|[+-]\d\d:\d\d)$/;

/** Parses an RFC 3339 time. Returns undefined if it is invalid. */
export function parseTimestamp(text: string): Timestamp | undefined {
  const match = rfc3339.exec(text);
  const millis = match === null ? Number.NaN : Date.parse(`${match[1]}${match[3]}`);
  // Check the round trip, because JavaScript rolls February 30 and 24:00 over to a later day.
  if (Number.isNaN(millis) || !new Date(`${match![1]}Z`).toISOString().startsWith(match![1]!))
    return undefined;
  const fraction = BigInt((match![2] ?? '').padEnd(9, '0'));
  const nanos = BigInt(millis) * nanosPerMilli + fraction;
  return nanos < timestampMin || nanos > timestampMax ? undefined : new Timestamp(nanos);
}

export function timestampText({ nanos }: Timestamp): string {
  const fraction = floorModulo(nanos, nanosPerSecond);
  const seconds = (nanos - fraction) / nanosPerSecond;
  const whole = new Date(Number(seconds) * 1000).toISOString().slice(0, 19);
  return `${whole}${fractionText(fraction)}Z`;
}

function fractionText(nanos: bigint): string {
  return nanos === 0n ? '' : `.${String(nanos).padStart(9, '0').replace(/0+$/, '')}`;
}

/** Parses a Go duration such as `1h30m` or `-1.5s`. Returns undefined if it is invalid or overflows int64. */
export function parseDuration(text: string): Duration | undefined {
  // Every second character can start a term, so the work grows with the length.
  spend(text.length);
  const nanos = parseDurationNanos(text);
  return nanos === undefined || nanos < intMin || nanos > intMax ? undefined : new Duration(nanos);
}

/** Formats a duration in seconds, such as `5400s` or `0.5s`. */
export function durationText({ nanos }: Duration): string {
  const size = nanos < 0n ? -nanos : nanos;
  return `${nanos < 0n ? '-' : ''}${size / nanosPerSecond}${fractionText(size % nanosPerSecond)}s`;
}

/** Accessors for the fields of a local time. The month, day of year and day of month are zero-based. */
const parts: Readonly<Record<string, (local: Date) => number>> = {
  getFullYear: (local) => local.getUTCFullYear(),
  getMonth: (local) => local.getUTCMonth(),
  getDayOfYear: (local) =>
    Math.floor((local.getTime() - Date.UTC(local.getUTCFullYear(), 0)) / (24 * 3600 * 1000)),
  getDayOfMonth: (local) => local.getUTCDate() - 1,
  getDate: (local) => local.getUTCDate(),
  getDayOfWeek: (local) => local.getUTCDay(),
  getHours: (local) => local.getUTCHours(),
  getMinutes: (local) => local.getUTCMinutes(),
  getSeconds: (local) => local.getUTCSeconds(),
  getMilliseconds: (local) => local.getUTCMilliseconds(),
};

/** The unit of each duration accessor. The result is truncated. */
const lengths: Readonly<Record<string, bigint>> = {
  getHours: 3600n * nanosPerSecond,
  getMinutes: 60n * nanosPerSecond,
  getSeconds: nanosPerSecond,
  getMilliseconds: nanosPerMilli,
};

export const timeLibrary: Library = Object.fromEntries(
  Object.entries(parts).map(([name, read]): [string, readonly Overload[]] => {
    const unit = lengths[name];
    return [
      name,
      [
        member([timestamp], int, (time) => BigInt(read(localDate(time, 'UTC')))),
        member([timestamp, string], int, (time, zone) => BigInt(read(localDate(time, zone)))),
        ...(unit === undefined ? [] : [member([duration], int, ({ nanos }) => nanos / unit)]),
      ],
    ];
  }),
);

/**
 * Returns a Date whose UTC fields are the local time in `zone`, which is an IANA name or an offset such as
 * `+02:00`.
 */
function localDate({ nanos }: Timestamp, zone: string): Date {
  const millis = Number((nanos - floorModulo(nanos, nanosPerMilli)) / nanosPerMilli);
  if (zone === 'UTC' || zone === '') return new Date(millis);
  const offset = /^([+-]?)(\d\d?):(\d\d)$/.exec(zone);
  if (offset !== null) {
    const minutes = Number(offset[2]) * 60 + Number(offset[3]);
    return new Date(millis + (offset[1] === '-' ? -minutes : minutes) * 60_000);
  }
  spend(zoneEffort);
  const shown = zoneFormat(zone).formatToParts(millis);
  const part = (type: string): number => Number(shown.find((one) => one.type === type)?.value);
  const fields = ['year', 'month', 'day', 'hour', 'minute', 'second'].map(part);
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = fields;
  return new Date(
    Date.UTC(year, month - 1, day, hour, minute, second, Number(floorModulo(BigInt(millis), 1000n))),
  );
}

/** The effort of one time zone database lookup. */
const zoneEffort = 500;

const zoneFormat = memoized({ textsMax: 64, lengthMax: 64 }, (zone): Intl.DateTimeFormat => {
  try {
    return new Intl.DateTimeFormat('en-US', {
      timeZone: zone,
      hourCycle: 'h23',
      year: 'numeric',
      month: 'numeric',
      day: 'numeric',
      hour: 'numeric',
      minute: 'numeric',
      second: 'numeric',
    });
  } catch {
    throw new EvaluationError(`unknown time zone ${zone}`);
  }
});

function floorModulo(a: bigint, b: bigint): bigint {
  const rest = a % b;
  return rest < 0n ? rest + b : rest;
}
