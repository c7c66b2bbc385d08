import { assert } from '../../base/assert.ts';
import { parseDurationMillis } from '../../base/duration.ts';

/** Computes when a CronJob is next due. The schedule must have passed the validation in schedule.ts. */

const minuteMillis = 60_000;
const hourMillis = 3_600_000;
/** Bounds the search, because a schedule such as `0 0 30 2 *` never fires. */
const searchMillisMax = 5 * 366 * 24 * hourMillis;

const descriptors: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};

const fields = [
  { min: 0, max: 59, names: '' },
  { min: 0, max: 23, names: '' },
  { min: 1, max: 31, names: '' },
  { min: 1, max: 12, names: 'janfebmaraprmayjunjulaugsepoctnovdec' },
  { min: 0, max: 6, names: 'sunmontuewedthufrisat' },
] as const;

/**
 * Returns the first scheduled wall-clock time after `afterMillis`, or undefined if there is none. `timeZone`
 * applies unless the schedule specifies one.
 */
export function nextRun(schedule: string, timeZone: string, afterMillis: number): number | undefined {
  const [, zone = timeZone, body = ''] = /^(?:(?:CRON_)?TZ=(\S*)\s+)?(.*)$/.exec(schedule.trim()) ?? [];
  if (body.startsWith('@every '))
    return afterMillis + Math.max(1000, parseDurationMillis(body.slice('@every '.length)) ?? 0);
  const texts = (descriptors[body] ?? body).split(/\s+/);
  assert(texts.length === fields.length, () => `invalid schedule: ${schedule}`);
  const [minutes, hours, days, months, weekdays] = texts.map(valuesOf) as [
    Values,
    Values,
    Values,
    Values,
    Values,
  ];
  // If both day of month and day of week are restricted, either may match (crontab(5)).
  const isEither = !/^[*?]/.test(texts[2]!) && !/^[*?]/.test(texts[4]!);
  const local = localTimes(zone === '' || zone === 'Local' ? 'UTC' : zone);
  let at = (Math.floor(afterMillis / minuteMillis) + 1) * minuteMillis;
  for (const end = at + searchMillisMax; at < end;) {
    const { month, day, weekday, hour, minute } = local(at);
    const [isDay, isWeekday] = [days.has(day), weekdays.has(weekday)];
    const untilHour = (60 - minute) * minuteMillis;
    if (!months.has(month) || !(isEither ? isDay || isWeekday : isDay && isWeekday)) {
      // Advance toward midnight without overshooting, because a day can have 23 hours.
      at += hour < 22 ? untilHour + (21 - hour) * hourMillis : untilHour;
    } else if (!hours.has(hour)) at += untilHour;
    else if (!minutes.has(minute)) at += minuteMillis;
    else return at;
  }
  return undefined;
}

type Values = ReadonlySet<number>;

function valuesOf(text: string, index: number): Values {
  const { min, max, names } = fields[index]!;
  const numberOf = (word: string): number => {
    const named = names.indexOf(word.toLowerCase().padEnd(3, '-'));
    return named >= 0 && /^[a-z]/i.test(word) ? min + named / 3 : Number(word);
  };
  const values = new Set<number>();
  for (const range of text.split(',')) {
    const [extent = '', step] = range.split('/');
    const [first = '', last] = extent.split('-');
    const isAll = first === '*' || first === '?';
    const from = isAll ? min : numberOf(first);
    const to = isAll || (last === undefined && step !== undefined) ? max : numberOf(last ?? first);
    for (let value = from; value <= to; value += Number(step ?? 1)) values.add(value);
  }
  return values;
}

interface LocalTime {
  readonly month: number;
  readonly day: number;
  readonly weekday: number;
  readonly hour: number;
  readonly minute: number;
}

const weekdayNames = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

function localTimes(timeZone: string): (atMillis: number) => LocalTime {
  const format = new Intl.DateTimeFormat('en-US', {
    timeZone,
    month: 'numeric',
    day: 'numeric',
    weekday: 'short',
    hour: 'numeric',
    minute: 'numeric',
    hourCycle: 'h23',
  });
  return (atMillis) => {
    const parts = Object.fromEntries(format.formatToParts(atMillis).map(({ type, value }) => [type, value]));
    return {
      month: Number(parts['month']),
      day: Number(parts['day']),
      weekday: weekdayNames.indexOf(parts['weekday']!),
      hour: Number(parts['hour']),
      minute: Number(parts['minute']),
    };
  };
}
