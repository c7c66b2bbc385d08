import { digitsIn } from './numbers.ts';

export type DateOrder = 'dmy' | 'mdy';

/** A date and time as written. */
interface WrittenTime {
  /** Milliseconds since 1970 if the time were in UTC. */
  readonly wallMillis: number;
  /** The zone's distance from UTC, or undefined if the text has no zone. */
  readonly offsetMillis: number | undefined;
}

const clock = /(?:^|[T\s_,-]+)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?:\s*([AP])M)?/i;
const zone = /^\s*(?:Z|UTC|GMT)?(?:([+-])(\d\d?):?(\d\d)?(?: [A-Z]{3,4})?)?(?:\s+(\d{4}))?$/i;
/** The most common notation, which has a fast path. */
const iso = /^\d{4}-\d\d-\d\d[T ](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d$/;
const yearFirst = /^(\d{4})[-/.](\d\d?)[-/.](\d\d?)$/;
const yearLast = /^(\d\d?)([-/.]) ?(\d\d?)\2 ?(\d{4}|\d\d)$/;
const dayThenName = /^(?:[a-z]+,? )?(\d\d?)\.?[ -]([a-z]{3,})\.?[ -](\d{4}|\d\d)$/i;
const nameThenDay = /^(?:[a-z]+,? )?([a-z]{3,})\.? +(\d\d?),? (\d{4})$/i;
const months = 'january february march april may june july august september october november december'.split(
  ' ',
);

/**
 * Parses a date with an optional time and zone. Returns undefined for other text and for impossible dates.
 * `orderFor` is called only for a date such as `01/02/2024`.
 */
export function parseDate(text: string, orderFor: (text: string) => DateOrder): WrittenTime | undefined {
  if (iso.test(text)) {
    const day = dayMillis(digitsIn(text, 0, 4), digitsIn(text, 5, 7), digitsIn(text, 8, 10));
    const seconds = (digitsIn(text, 11, 13) * 60 + digitsIn(text, 14, 16)) * 60 + digitsIn(text, 17, 19);
    return day === undefined ? undefined : { wallMillis: day + seconds * 1000, offsetMillis: undefined };
  }
  const time = clock.exec(text);
  if (time === null) {
    const wallMillis = parseDay(text, orderFor);
    return wallMillis === undefined ? undefined : { wallMillis, offsetMillis: undefined };
  }
  const after = text.slice(time.index + time[0].length);
  const suffix = zone.exec(after);
  if (suffix === null) return undefined;
  // date(1) prints the year last.
  const [, sign, zoneHours = 0, zoneMinutes = 0, year] = suffix;
  const day = parseDay(text.slice(0, time.index) + (year === undefined ? '' : ` ${year}`), orderFor);
  const [hour, minute, second] = [Number(time[1]), Number(time[2]), Number(time[3] ?? 0)];
  const half = time[5]?.toUpperCase();
  if (day === undefined || hour > (half === undefined ? 23 : 12) || minute > 59 || second > 60)
    return undefined;
  const hours = half === undefined ? hour : (hour % 12) + (half === 'P' ? 12 : 0);
  const fraction = time[4] === undefined ? 0 : Number(`0.${time[4]}e3`);
  const offsetMillis = (sign === '-' ? -60_000 : 60_000) * (Number(zoneHours) * 60 + Number(zoneMinutes));
  return {
    wallMillis: day + ((hours * 60 + minute) * 60 + second) * 1000 + fraction,
    offsetMillis: after.trim() === (year ?? '') ? undefined : offsetMillis,
  };
}

/** Returns the order of day and month if `text` begins with a date that is valid in only one order. */
export function dateOrderIn(text: string): DateOrder | undefined {
  const [, first, , second] = yearLast.exec(text.split(/[\s,T]/, 1)[0]!) ?? [];
  if (Number(first) > 12) return 'dmy';
  return Number(second) > 12 ? 'mdy' : undefined;
}

function parseDay(text: string, orderFor: (text: string) => DateOrder): number | undefined {
  let match = yearFirst.exec(text);
  if (match !== null) return dayMillis(match[1]!, Number(match[2]), match[3]!);
  if ((match = yearLast.exec(text)) !== null) {
    const [, first = '', separator, second = '', year = ''] = match;
    const isDayFirst =
      separator === '.' ||
      Number(first) === Number(second) ||
      (dateOrderIn(text) ?? orderFor(text)) === 'dmy';
    return isDayFirst ? dayMillis(year, Number(second), first) : dayMillis(year, Number(first), second);
  }
  if ((match = dayThenName.exec(text)) !== null) return dayMillis(match[3]!, monthOf(match[2]!), match[1]!);
  if ((match = nameThenDay.exec(text)) !== null) return dayMillis(match[3]!, monthOf(match[1]!), match[2]!);
  return undefined;
}

function monthOf(name: string): number {
  return months.findIndex((month) => month.startsWith(name.toLowerCase())) + 1;
}

function dayMillis(yearText: string | number, month: number, dayText: string | number): number | undefined {
  const written = Number(yearText);
  const day = Number(dayText);
  // Years of two digits are 1969 to 2068, as in POSIX.
  const year = written >= 100 ? written : written + (written < 69 ? 2000 : 1900);
  const millis = Date.UTC(year, month - 1, day);
  return month >= 1 && month <= 12 && day >= 1 && (day <= 28 || millis < Date.UTC(year, month, 1))
    ? millis
    : undefined;
}

/** Offsets change only at multiples of a quarter of an hour. */
const quarterMillis = 900_000;
const cachedOffsetsMax = 100_000;

/**
 * Returns a function that converts wall-clock times of an IANA zone to UTC.
 * @throws RangeError if the zone is unknown
 */
export function zoneConverter(timeZone: string): (wallMillis: number) => number {
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  const offsetAt = (millis: number): number => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(millis)) ?? [];
    return (sign === '-' ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
  };
  const offsets = new Map<number, number>();
  return (wallMillis) => {
    const quarter = Math.floor(wallMillis / quarterMillis);
    if (!offsets.has(quarter)) {
      if (offsets.size >= cachedOffsetsMax) offsets.clear();
      offsets.set(quarter, offsetAt(wallMillis - offsetAt(wallMillis)));
    }
    return wallMillis - offsets.get(quarter)!;
  };
}
