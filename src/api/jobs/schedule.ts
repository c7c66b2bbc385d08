import { isDuration, parseDurationNanos } from '../../base/duration.ts';
import { err, ok, type Result } from '../../base/result.ts';
import { isTimeZone } from './time-zones.ts';

/** A parsed cron schedule such as `0 8-17 * * MON-FRI`, `@daily` or `@every 90m`. */
export type Schedule = { readonly everyMillis: number } | CalendarSchedule;

interface CalendarSchedule {
  /** The zone of a `TZ=` prefix. */
  readonly timeZone: string | undefined;
  readonly fields: readonly [minute: Field, hour: Field, day: Field, month: Field, weekday: Field];
}

interface Field {
  readonly values: ReadonlySet<number>;
  /** True if one of its ranges is `*` or `?`, with a step of at most 1. */
  readonly isWildcard: boolean;
}

interface Range {
  readonly start: number;
  readonly end: number;
  readonly step: number;
  readonly isWildcard: boolean;
}

interface Bounds {
  readonly min: number;
  readonly max: number;
  /** Alternative names for the values, starting at `min`. */
  readonly names?: readonly string[];
}

const bounds: readonly Bounds[] = [
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  { min: 1, max: 12, names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ') },
  { min: 0, max: 6, names: 'sun mon tue wed thu fri sat'.split(' ') },
];

const descriptors = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
]);

/** Bounds the arithmetic on an interval, in characters. */
const intervalLengthMax = 1000;
const zonePrefix = /^(?:CRON_)?TZ=/;

/** Parses a schedule. Its meaning and errors match robfig/cron, the parser that Kubernetes uses. */
export function parseSchedule(text: string): Result<Schedule, string> {
  const prefix = zonePrefix.exec(text)?.[0];
  if (prefix === undefined) return parseBody(text, undefined);
  const end = text.indexOf(' ');
  if (end < 0) return err('invalid schedule format: runtime error: slice bounds out of range [:-1]');
  const zone = text.slice(prefix.length, end);
  const isDefault = zone === '' || zone === 'Local';
  if (!isDefault && !isTimeZone(zone)) return err(`provided bad location ${zone}: unknown time zone ${zone}`);
  return parseBody(text.slice(end).trim(), isDefault ? 'UTC' : zone);
}

function parseBody(body: string, timeZone: string | undefined): Result<Schedule, string> {
  if (body.startsWith('@every ')) return parseInterval(body);
  const expanded = descriptors.get(body) ?? body;
  if (expanded.startsWith('@')) return err(`unrecognized descriptor: ${body}`);
  const texts = expanded.match(/\P{White_Space}+/gu) ?? [];
  if (texts.length !== bounds.length)
    return err(`expected exactly ${bounds.length} fields, found ${texts.length}: [${texts.join(' ')}]`);
  const fields: Field[] = [];
  for (const [index, text] of texts.entries()) {
    const field = parseField(text, bounds[index]!);
    if (!field.ok) return field;
    fields.push(field.value);
  }
  return ok({ timeZone, fields: fields as [Field, Field, Field, Field, Field] });
}

function parseField(text: string, fieldBounds: Bounds): Result<Field, string> {
  const values = new Set<number>();
  let isWildcard = false;
  for (const item of new Set(text.match(/[^,]+/g))) {
    const range = rangeOrProblem(item, fieldBounds);
    if (typeof range === 'string') return err(range);
    for (let value = range.start; value <= range.end; value += range.step) values.add(value);
    isWildcard ||= range.isWildcard;
  }
  return ok({ values, isWildcard });
}

/** An interval is a whole number of seconds, and at least one. */
function parseInterval(body: string): Result<Schedule, string> {
  const text = body.slice('@every '.length);
  const nanos = text.length > intervalLengthMax ? undefined : parseDurationNanos(text);
  if (nanos === undefined || BigInt.asIntN(64, nanos) !== nanos)
    return err(`failed to parse duration ${body}: time: ${durationProblem(text)}`);
  return ok({ everyMillis: Math.max(1, Number(nanos / 1_000_000_000n)) * 1000 });
}

function durationProblem(text: string): string {
  const quoted = JSON.stringify(text);
  const terms = text.slice(0, intervalLengthMax).replace(/^[+-]/, '');
  for (const [, unit = ''] of terms.matchAll(/(?:\d+(?:\.\d*)?|\.\d+)([^\d.]*)/gy)) {
    if (unit === '') return `missing unit in duration ${quoted}`;
    if (!isDuration(`1${unit}`)) return `unknown unit ${JSON.stringify(unit)} in duration ${quoted}`;
  }
  return `invalid duration ${quoted}`;
}

/** Parses `*`, `5` or `1-5`, each with an optional step such as `/2`. */
function rangeOrProblem(range: string, { min, max, names }: Bounds): Range | string {
  const [extent = '', step, ...steps] = range.split('/');
  const [first = '', last, ...others] = extent.split('-');
  let start = min;
  let end = max;
  const isAll = first === '*' || first === '?';
  if (!isAll) {
    const low = numberOrProblem(first, min, names);
    if (typeof low === 'string') return low;
    if (others.length > 0) return `too many hyphens: ${range}`;
    const high = last === undefined ? low : numberOrProblem(last, min, names);
    if (typeof high === 'string') return high;
    start = low;
    end = last === undefined && step !== undefined ? max : high;
  }
  if (steps.length > 0) return `too many slashes: ${range}`;
  const width = step === undefined ? 1 : numberOrProblem(step, 0, undefined);
  if (typeof width === 'string') return width;
  if (start < min) return `beginning of range (${start}) below minimum (${min}): ${range}`;
  if (end > max) return `end of range (${end}) above maximum (${max}): ${range}`;
  if (start > end) return `beginning of range (${start}) beyond end of range (${end}): ${range}`;
  if (width === 0) return `step of range should be a positive number: ${range}`;
  return { start, end, step: width, isWildcard: isAll && width === 1 };
}

function numberOrProblem(text: string, min: number, names: readonly string[] | undefined): number | string {
  const named = names?.indexOf(text.toLowerCase()) ?? -1;
  if (named >= 0) return min + named;
  const number = Number(text);
  const isInteger = /^[+-]?\d+$/.test(text);
  if (!isInteger || Math.abs(number) > 2 ** 63) {
    const cause = isInteger ? 'value out of range' : 'invalid syntax';
    return `failed to parse int from ${text}: strconv.Atoi: parsing ${JSON.stringify(text)}: ${cause}`;
  }
  return number < 0 ? `negative number (${number}) not allowed: ${text}` : number;
}
