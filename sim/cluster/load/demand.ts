/**
 * The rate of requests over time. It is pure, so that a scenario can send each request and a replay can compute with
 * whole intervals.
 *
 * Invariants:
 * - The steps are in order of time, and the rate is 0 before the first.
 * - No rate exceeds `perSecondMax`.
 */

import { err, ok, type Result } from '../../../src/base/result.ts';

export interface DemandStep {
  readonly fromMillis: number;
  readonly perSecond: number;
}

export type Demand = readonly DemandStep[];

/** At this rate, a simulated second takes about a real one. */
export const perSecondMax = 50_000;
/** A week of seconds, which bounds the steps of a file. */
const spanSecondsMax = 7 * 86_400;
const rateColumn = /^(?:rate|rps|qps|per[-_ ]?second|requests[-_ ]per[-_ ]second)$/i;
const timeColumn = /^(?:time|timestamp|date|datetime|seconds?|at|ts)$/i;

/** Returns the index of the step that applies at a time, or -1 before the first. */
export function stepAt(demand: Demand, millis: number): number {
  let [low, high] = [0, demand.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (demand[middle]!.fromMillis <= millis) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Returns the parts of an interval in which the rate is constant. */
export function* partsOf(
  demand: Demand,
  fromMillis: number,
  untilMillis: number,
): Iterable<DemandStep & { readonly untilMillis: number }> {
  for (let i = stepAt(demand, fromMillis), from = fromMillis; from < untilMillis; i++) {
    const until = Math.min(untilMillis, demand[i + 1]?.fromMillis ?? Infinity);
    yield { fromMillis: from, untilMillis: until, perSecond: demand[i]?.perSecond ?? 0 };
    from = until;
  }
}

/**
 * Reads a table with a header and a column of times, which are timestamps or seconds. With a column `rate`, each row is
 * a step, and the last one lasts as long as the one before it. Otherwise, each row is one request. The first time
 * becomes 0, and the demand ends with a rate of 0.
 */
export function demandOfTable([header = [], ...rows]: readonly (readonly string[])[]): Result<
  Demand,
  string
> {
  const names = header.map((name) => name.trim());
  const timeIndex = Math.max(
    0,
    names.findIndex((name) => timeColumn.test(name)),
  );
  const rateIndex = names.findIndex((name) => rateColumn.test(name));
  if (rows.length === 0 || !Number.isNaN(millisOf(names[timeIndex]!)))
    return err('expected a header, such as `time` or `time,rate`, and at least one row');
  const steps: DemandStep[] = [];
  for (const [i, row] of rows.entries()) {
    const [time = '', rate = ''] = [row[timeIndex], rateIndex < 0 ? '1' : row[rateIndex]];
    const step = { fromMillis: millisOf(time.trim()), perSecond: rate.trim() === '' ? NaN : Number(rate) };
    if (!Number.isFinite(step.fromMillis))
      return err(
        `row ${i + 2}: invalid time "${time.slice(0, 40)}": expected seconds, or a time such as 2024-05-10 12:00:00`,
      );
    if (!(step.perSecond >= 0))
      return err(`row ${i + 2}: invalid rate "${rate.slice(0, 40)}": expected requests per second`);
    steps.push(step);
  }
  const sorted = steps.toSorted((a, b) => a.fromMillis - b.fromMillis);
  const shifted = sorted.map((step) => ({ ...step, fromMillis: step.fromMillis - sorted[0]!.fromMillis }));
  const lastMillis = shifted.at(-1)!.fromMillis;
  if (lastMillis > 1000 * spanSecondsMax)
    return err('its times span more than a week; check their unit, which must be seconds');
  if (rateIndex >= 0) {
    const lengthMillis = lastMillis - (shifted.at(-2)?.fromMillis ?? -1000);
    return ok([...shifted, { fromMillis: lastMillis + lengthMillis, perSecond: 0 }]);
  }
  const counts = Array.from({ length: Math.floor(lastMillis / 1000) + 2 }, () => 0);
  for (const { fromMillis } of shifted) counts[Math.floor(fromMillis / 1000)]!++;
  return ok(counts.map((perSecond, second) => ({ fromMillis: 1000 * second, perSecond })));
}

/** A timestamp without a zone is in UTC, so that it means the same on every machine. */
function millisOf(text: string): number {
  if (/^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i.test(text)) return 1000 * Number(text);
  const [, day, time, zone = 'Z'] =
    /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?)\d* ?(Z|[+-]\d\d:\d\d)?$/.exec(text) ?? [];
  return day === undefined ? NaN : Date.parse(`${day}T${time}${zone}`);
}
