import { parseDurationMillis } from '../../../../src/base/duration.ts';

export const unitMillis = { s: 1000, ms: 1, us: 0.001, min: 60_000, h: 3_600_000, d: 86_400_000 } as const;
export type TimeUnit = keyof typeof unitMillis;

/** `1-02:00:00` (Slurm), `1 days 02:00:00` (pandas), `1 day, 2:00:00` (Python), `26:00:00` and `05:00`. */
const clock = /^(?:(\d+)(?:-| days?,? ))?(\d+)(?::([0-5]\d))?(?::([0-5]\d))?(?:[.,](\d+))?$/;
const iso = /^P(?=.)(?:([\d.]+)D)?(?:T(?:([\d.]+)H)?(?:([\d.]+)M)?(?:([\d.]+)S)?)?$/;

/**
 * Parses a duration that is not a plain number, in milliseconds. Returns NaN for other text. `lastUnitFor` is
 * called only for text such as `05:30`, which may end in minutes or in seconds.
 */
export function parseDuration(text: string, lastUnitFor: (text: string) => 's' | 'min'): number {
  const match = clock.exec(text);
  if (match !== null) {
    const [, days, first, second, third, fraction] = match;
    if (days === undefined && second === undefined) return NaN;
    const startsWithMinutes =
      days === undefined && third === undefined && (fraction !== undefined || lastUnitFor(text) === 's');
    const fractionMillis = Number(`0.${fraction ?? 0}e3`);
    return sum(startsWithMinutes ? [0, 0, first, second] : [days, first, second, third]) + fractionMillis;
  }
  const parts = iso.exec(text);
  if (parts !== null) return sum(parts.slice(1));
  const [, days, rest = ''] = /^(?:(\d+)d(?:ays?)?)?(.*)$/s.exec(text.replaceAll(' ', ''))!;
  if (rest === '') return sum([days ?? NaN]);
  return sum([days]) + (parseDurationMillis(rest.replace('min', 'm')) ?? NaN);
}

function sum([days = 0, hours = 0, minutes = 0, seconds = 0]: readonly (
  | string
  | number
  | undefined
)[]): number {
  return (((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
}
