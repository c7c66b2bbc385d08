import type { JsonMap } from '../../api/formats/json.ts';
import { parseExactJson } from '../../api/schema/json-reader.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import type { Sliced } from '../../base/sliced.ts';

/**
 * The cost limit for indented JSON and YAML. Indentation can make a response hundreds of times longer, and
 * YAML is slow to write. A larger response is sent as compact JSON, which is valid in both formats.
 */
const weightMax = 32 * 1024 * 1024;

/**
 * Decodes the items of a list from their runs of compact JSON, one run per slice, and returns what `convert`
 * makes of each. Returns undefined if the list is too expensive to format.
 */
export function* convertRuns<T>(
  runs: readonly Uint8Array[],
  lineWeight: number,
  convert: (items: readonly unknown[]) => T,
): Sliced<readonly T[] | undefined> {
  if (runs.reduce((sum, run) => sum + run.length, 0) > weightMax) return undefined;
  const converted: T[] = [];
  let weight = 0;
  for (const run of runs) {
    const items = parseExactJson(`[${decodeUtf8(run).replace(/^,/, '')}]`) as readonly unknown[];
    weight += weightOf({ items }, lineWeight);
    if (weight > weightMax) return undefined;
    converted.push(convert(items));
    yield;
  }
  return converted;
}

/** Reports whether a value is cheap enough to format. `lineWeight` is the cost of a line, in characters. */
export function canLayOut(value: JsonMap, lineWeight: number): boolean {
  return weightOf(value, lineWeight) <= weightMax;
}

function weightOf(value: unknown, line: number): number {
  if (typeof value === 'string') return value.length + line * lineCount(value);
  if (typeof value !== 'object' || value === null) return line;
  let weight = 2 * line;
  for (const inner of Object.values(value)) weight += weightOf(inner, line + 2);
  return weight;
}

function lineCount(text: string): number {
  let count = 1;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count++;
  return count;
}
