/**
 * The rate of requests over time. It is pure, so that a scenario can send each request and a replay can compute with
 * whole intervals.
 *
 * Invariants:
 * - The steps are in order of time, and the rate is 0 before the first.
 * - No rate exceeds `perSecondMax`.
 */

import { partitionPoint } from '../../../src/base/lists.ts';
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
/** The header is among this many rows at the start. */
export const titleRowsMax = 20;
const listedColumnsMax = 8;
const rateColumn = /^(?:rate|rps|qps|per[-_ ]?second|requests[-_ ]per[-_ ]second)$/i;
const timeColumn = /^(?:time|timestamp|date|datetime|seconds?|at|ts)$/i;

/** Returns the index of the step that applies at a time, or -1 before the first. */
export function stepAt(demand: Demand, millis: number): number {
  return partitionPoint(demand, ({ fromMillis }) => fromMillis <= millis) - 1;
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
 * Reads a table with a header and a column of times, which are timestamps or seconds. With a column of rates, each row
 * is a step, and the last one lasts as long as the one before it. Otherwise, each row is one request. The first time
 * becomes 0, and the demand ends with a rate of 0. Empty rows are skipped, and so is a title above a header that names
 * the times. `column` is the name of the column of rates, or `none`.
 */
export function demandOfTable(
  table: readonly (readonly string[])[],
  column?: string,
): Result<Demand, string> {
  const filled = table
    .map((row, i) => ({ cells: row.map((cell) => cell.trim()), number: i + 1 }))
    .filter(({ cells }) => cells.some((cell) => cell !== ''));
  const isTime = (name: string): boolean => timeColumn.test(name);
  const firstData = filled.findIndex(({ cells }) => !Number.isNaN(millisOf(cells[0]!)));
  const headerIndex = filled
    .slice(0, firstData < 0 ? titleRowsMax : Math.min(firstData, titleRowsMax))
    .findLastIndex(({ cells }) => cells.some(isTime));
  const [header, ...rows] = filled.slice(Math.max(0, headerIndex));
  const names = header?.cells ?? [];
  const timeIndex = Math.max(0, names.findIndex(isTime));
  if (rows.length === 0 || !Number.isNaN(millisOf(names[timeIndex]!)))
    return err('expected a header, such as `time` or `time,rate`, and at least one row');
  const found = findRateColumn(names, rows, timeIndex, column);
  if (!found.ok) return found;
  const rateIndex = found.value;
  const hasRateWith = (mark: RegExp): boolean => rows.some(({ cells }) => mark.test(cells[rateIndex] ?? ''));
  if (hasRateWith(/,/) && hasRateWith(/\./))
    return err('its rates have both commas and points; write them like 1200.5, without thousands separators');
  const steps: DemandStep[] = [];
  for (const { cells, number } of rows) {
    const [time = '', rate = ''] = [cells[timeIndex], rateIndex < 0 ? '1' : cells[rateIndex]];
    const step = { fromMillis: millisOf(time), perSecond: numberOf(rate) };
    if (cells.slice(names.length).some((cell) => cell !== ''))
      return err(`row ${number} has ${cells.length} cells, but the header has ${names.length}`);
    if (!Number.isFinite(step.fromMillis))
      return err(
        `row ${number}: invalid time "${time.slice(0, 40)}": expected seconds, or a time such as 2024-05-10 12:00:00`,
      );
    if (!(step.perSecond >= 0))
      return err(
        `row ${number}: invalid rate "${rate.slice(0, 40)}": expected requests per second, such as 1200.5`,
      );
    steps.push(step);
  }
  const sorted = steps.toSorted((a, b) => a.fromMillis - b.fromMillis);
  const shifted = sorted.map((step) => ({ ...step, fromMillis: step.fromMillis - sorted[0]!.fromMillis }));
  const lastMillis = shifted.at(-1)!.fromMillis;
  if (lastMillis > 1000 * spanSecondsMax)
    return err('its times span more than a week; check their unit, which must be seconds');
  const unit = otherUnitOf(numberOf(rows[0]!.cells[timeIndex]!), lastMillis / 1000);
  if (unit !== undefined) return err(`its times look like ${unit}; write timestamps, or seconds from 0`);
  const gaps = shifted.slice(1).map((step, i) => step.fromMillis - shifted[i]!.fromMillis);
  if (rateIndex >= 0) {
    if (gaps.includes(0)) return err('two of its rows have the same time; add up their rates');
    const lengthMillis = lastMillis - (shifted.at(-2)?.fromMillis ?? -1000);
    return ok([...shifted, { fromMillis: lastMillis + lengthMillis, perSecond: 0 }]);
  }
  const counts = Array.from({ length: Math.floor(lastMillis / 1000) + 2 }, () => 0);
  for (const { fromMillis } of shifted) counts[Math.floor(fromMillis / 1000)]!++;
  return ok(counts.map((perSecond, second) => ({ fromMillis: 1000 * second, perSecond })));
}

/** Recognizes numeric times that are not seconds, by one of them and by their span. */
function otherUnitOf(time: number, span: number): string | undefined {
  if (time >= 1e11) return 'milliseconds since 1970';
  // A spreadsheet numbers the days of the years 2000 to 2099 like this.
  return time >= 36_526 && time <= 73_050 && span < 7 ? "a spreadsheet's days" : undefined;
}

/** Returns the index of the column of rates, or -1 if each row is one request. It never guesses what numbers mean. */
function findRateColumn(
  names: readonly string[],
  rows: readonly { readonly cells: readonly string[] }[],
  timeIndex: number,
  column: string | undefined,
): Result<number, string> {
  const indexes = [...names.keys()];
  const listed = (all: readonly number[]): string =>
    all
      .slice(0, listedColumnsMax)
      .map((i) => `"${names[i]!.slice(0, 40)}"`)
      .join(', ');
  const isRate = (name: string): boolean =>
    column === undefined
      ? rateColumn.test(name)
      : column !== 'none' && name.toLowerCase() === column.toLowerCase();
  const rates = indexes.filter((i) => isRate(names[i]!));
  const [rateIndex = -1] = rates;
  if (rateIndex === timeIndex) return err('no column has the times; name one `time`');
  if (rates.length > 1)
    return err(`its columns ${listed(rates)} could each have the rate; set \`column\` to a unique name`);
  if (rateIndex < 0 && column !== undefined && column !== 'none')
    return err(`it has no column "${column}"; set \`column\` to one of ${listed(indexes)}`);
  // A formatted number, such as `1.2K` or `30 req/s`, counts too.
  const unknown = indexes.filter(
    (i) =>
      i !== rateIndex &&
      !timeColumn.test(names[i]!) &&
      rows.some(({ cells }) => /^\W*\d/.test(cells[i] ?? '')),
  );
  if (unknown.includes(timeIndex) && unknown.length > 1)
    return err(`any of its columns ${listed(unknown)} could have the times; name one \`time\``);
  if (rateIndex >= 0 || column === 'none' || unknown.length === 0) return ok(rateIndex);
  return err(
    `no column is named \`rate\`, but there are numbers in ${listed(unknown)}; set \`column\` to the one with the requests per second, or to \`none\` if each row is one request`,
  );
}

/** Accepts a decimal comma, unless it could separate thousands, as in `1,200`. */
function numberOf(text: string): number {
  const isNumber =
    /^-?(?:\d+[.,]?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(text) && !/^[1-9]\d{0,2},\d{3}$/.test(text);
  return isNumber ? Number(text.replace(',', '.')) : NaN;
}

/** A timestamp without a zone is in UTC, so that it means the same on every machine. */
function millisOf(text: string): number {
  const [, day, time, zone = 'Z'] =
    /^(\d{4}[-/]\d\d[-/]\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?)\d* ?(Z|[+-]\d\d:\d\d)?$/.exec(text) ??
    [];
  return day === undefined ? 1000 * numberOf(text) : Date.parse(`${day.replaceAll('/', '-')}T${time}${zone}`);
}
