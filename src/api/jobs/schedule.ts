import { isDuration } from '../../base/duration.ts';
import { isTimeZone } from './time-zones.ts';

/** Validates CronJob schedules such as `0 8-17 * * MON-FRI`, `@daily` and `@every 90m`. */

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

const descriptors = new Set([
  '@yearly',
  '@annually',
  '@monthly',
  '@weekly',
  '@daily',
  '@midnight',
  '@hourly',
]);

const zonePrefix = /^(?:CRON_)?TZ=/;

/** Validates a schedule. Errors match robfig/cron, the parser that Kubernetes uses. */
export function scheduleProblem(schedule: string): string | undefined {
  const prefix = zonePrefix.exec(schedule)?.[0];
  if (prefix === undefined) return bodyProblem(schedule);
  const end = schedule.indexOf(' ');
  if (end < 0) return 'invalid schedule format: runtime error: slice bounds out of range [:-1]';
  const zone = schedule.slice(prefix.length, end);
  if (zone !== '' && zone !== 'Local' && !isTimeZone(zone))
    return `provided bad location ${zone}: unknown time zone ${zone}`;
  return bodyProblem(schedule.slice(end).trim());
}

function bodyProblem(schedule: string): string | undefined {
  if (schedule.startsWith('@')) return descriptorProblem(schedule);
  const fields = schedule.split(/\s+/).filter((field) => field !== '');
  if (fields.length !== bounds.length)
    return `expected exactly ${bounds.length} fields, found ${fields.length}: [${fields.join(' ')}]`;
  for (const [index, field] of fields.entries()) {
    for (const range of field.split(',')) {
      const problem = range === '' ? undefined : rangeProblem(range, bounds[index]!);
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function descriptorProblem(schedule: string): string | undefined {
  if (descriptors.has(schedule)) return undefined;
  if (!schedule.startsWith('@every ')) return `unrecognized descriptor: ${schedule}`;
  const text = schedule.slice('@every '.length);
  if (isDuration(text)) return undefined;
  return `failed to parse duration ${schedule}: time: ${durationProblem(text)}`;
}

function durationProblem(text: string): string {
  const quoted = JSON.stringify(text);
  const [, unit] = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)([^\d.]*)/.exec(text) ?? [];
  if (unit === undefined) return `invalid duration ${quoted}`;
  return unit === ''
    ? `missing unit in duration ${quoted}`
    : `unknown unit ${JSON.stringify(unit)} in duration ${quoted}`;
}

/** Validates `*`, `5` or `1-5`, each with an optional step such as `/2`. */
function rangeProblem(range: string, { min, max, names }: Bounds): string | undefined {
  const [extent = '', step, ...steps] = range.split('/');
  const [first = '', last, ...others] = extent.split('-');
  let start = min;
  let end = max;
  if (first !== '*' && first !== '?') {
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
  return width === 0 ? `step of range should be a positive number: ${range}` : undefined;
}

function numberOrProblem(text: string, min: number, names: readonly string[] | undefined): number | string {
  const named = names?.indexOf(text.toLowerCase()) ?? -1;
  if (named >= 0) return min + named;
  if (!/^[+-]?\d+$/.test(text))
    return `failed to parse int from ${text}: strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`;
  const number = Number(text);
  return number < 0 ? `negative number (${number}) not allowed: ${text}` : number;
}
