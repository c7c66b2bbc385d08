/**
 * Reads the `rate` of a `service` client: a number, steps, or a file.
 *
 * Invariant: an accepted rate is above 0 at some time, and stays within `perSecondMax`, `requestsMax` and
 * `inFlightMax`.
 */

import { CsvError, parse } from 'csv-parse/browser/esm/sync';

import { err, ok, type Result } from '../../../src/base/result.ts';
import {
  durationMillis,
  durationSchema,
  either,
  objectSchema,
  type Schema,
} from '../../cluster/input/schema.ts';
import {
  demandOfTable,
  partsOf,
  perSecondMax,
  titleRowsMax,
  type Demand,
} from '../../cluster/load/demand.ts';
import type { ReadFile } from '../../manifests/read-files.ts';

interface RateStep {
  /** The time of the run. Defaults to 0. */
  readonly at?: string;
  readonly 'per-second': number;
}

interface RateFile {
  readonly file: string;
  /** The name of the column with the requests per second, or `none` if each row is one request. */
  readonly column?: string;
  /** Multiplies the rates. */
  readonly scale?: number;
  /** The part of the file to use. */
  readonly from?: string;
  readonly for?: string;
}

export type Rate = number | readonly RateStep[] | RateFile;

export interface ClientDemand {
  readonly demand: Demand;
  /** Set if its times count from the start of the load, and not of the run. */
  readonly isRelative: boolean;
  /** What was read from its file, so that the user can notice a wrong column or unit. */
  readonly notice?: string;
}

/** About 15 minutes of real time. */
const requestsMax = 100e6;
/** Each request in flight takes about 500 bytes. */
const inFlightMax = 1e6;
const stepsMax = 1000;

const perSecond: Schema = {
  type: 'number',
  minimum: 0,
  maximum: perSecondMax,
  description: `requests per second, from 0 to ${perSecondMax}`,
};

export const rateSchema: Schema = either(
  { type: 'array' },
  {
    type: 'array',
    minItems: 1,
    maxItems: stepsMax,
    items: objectSchema({ at: durationSchema, 'per-second': perSecond }, ['per-second']),
  },
  either(
    { type: 'object' },
    objectSchema(
      {
        file: { type: 'string', minLength: 1 },
        column: { type: 'string', minLength: 1 },
        scale: { type: 'number', exclusiveMinimum: 0 },
        from: durationSchema,
        for: durationSchema,
      },
      ['file'],
    ),
    perSecond,
  ),
);

/** `lifeMillis` is the longest time for which a request and its retries can be in flight. */
export function readRate(
  rate: Rate,
  runMillis: number,
  lifeMillis: number,
  readFile: ReadFile,
): Result<ClientDemand, string> {
  const isRelative = typeof rate === 'object' && 'file' in rate;
  const read = isRelative
    ? readRateFile(rate, runMillis, readFile)
    : readSteps(typeof rate === 'number' ? [{ 'per-second': rate }] : rate, runMillis);
  if (!read.ok) return read;
  const demand = read.value;
  const peak = demand.reduce((most, step) => Math.max(most, step.perSecond), 0);
  let requests = 0;
  for (const part of partsOf(demand, 0, runMillis))
    requests += (part.perSecond * (part.untilMillis - part.fromMillis)) / 1000;
  if (peak === 0) return err(' is always 0; set a rate above 0');
  if (peak > perSecondMax)
    return err(` reaches ${Math.round(peak)} per second; expected at most ${perSecondMax}`);
  if (requests > requestsMax)
    return err(
      ` sends ${Math.round(requests)} requests; expected at most ${requestsMax}, so lower it or the duration`,
    );
  if ((peak * lifeMillis) / 1000 > inFlightMax)
    return err(` can have more than ${inFlightMax} requests in flight; lower it, the timeout or the retries`);
  if (!isRelative) return ok({ demand, isRelative });
  const seconds = Math.ceil(demand.at(-1)!.fromMillis / 1000);
  const notice = `${rate.file} gives ${Math.round(requests)} requests in ${seconds} s, with a peak of ${Number(peak.toFixed(2))} per second`;
  return ok({ demand, isRelative, notice });
}

function readSteps(steps: readonly RateStep[], runMillis: number): Result<Demand, string> {
  const demand = steps.map(({ at = '0s', 'per-second': rate }) => ({
    fromMillis: durationMillis(at),
    perSecond: rate,
  }));
  for (const [i, { fromMillis }] of demand.entries()) {
    if (fromMillis <= (demand[i - 1]?.fromMillis ?? -1))
      return err(`[${i}] needs an \`at\` that is after the previous step`);
    if (i > 0 && fromMillis > runMillis)
      return err(`[${i}] begins after the run's \`duration\`; increase that`);
  }
  return ok(demand);
}

function readRateFile(
  { file, column, scale = 1, from = '0s', for: length }: RateFile,
  runMillis: number,
  readFile: ReadFile,
): Result<Demand, string> {
  let rows: string[][];
  try {
    const text = readFile(file);
    if (typeof text !== 'string') return err(`.file: ${file} is not a file; name a CSV file`);
    rows = parse(text, {
      delimiter: delimiterOf(text),
      record_delimiter: ['\r\n', '\n', '\r'],
      relax_column_count: true,
    });
  } catch (error) {
    // The errors of `readFile` already name the file.
    return err(`.file: ${error instanceof CsvError ? `${file}: ` : ''}${(error as Error).message}`);
  }
  const table = demandOfTable(rows, column);
  if (!table.ok) return err(`.file: ${file}: ${table.error}`);
  const [fromMillis, endMillis] = [durationMillis(from), table.value.at(-1)!.fromMillis];
  const untilMillis = length === undefined ? endMillis : fromMillis + durationMillis(length);
  const seconds = (millis: number): string => `${Math.ceil(millis / 1000)}s`;
  if (fromMillis >= endMillis || untilMillis > endMillis)
    return err(`: ${file} ends after ${seconds(endMillis)}; lower \`from\` or \`for\``);
  if (untilMillis - fromMillis > runMillis)
    return err(
      ` lasts ${seconds(untilMillis - fromMillis)}, longer than the run; increase \`duration\`, or select a part with \`from\` and \`for\``,
    );
  const steps = [...partsOf(table.value, fromMillis, untilMillis)].map((part) => ({
    fromMillis: part.fromMillis - fromMillis,
    perSecond: scale * part.perSecond,
  }));
  return ok([...steps, { fromMillis: untilMillis - fromMillis, perSecond: 0 }]);
}

/** A comma comes last, because it can also be a decimal mark. A title may have no delimiter, or another one. */
function delimiterOf(text: string): string {
  const lines = text.split(/[\r\n]+/, 2 * titleRowsMax).filter((line) => /[,;\t]/.test(line));
  return (
    ['\t', ';'].find((one) => 2 * lines.filter((line) => line.includes(one)).length > lines.length) ?? ','
  );
}
