import type { JsonMap } from '../../api/formats/json.ts';

/**
 * The cost limit for indented JSON and YAML. Indentation can make a response hundreds of times longer, and
 * YAML is slow to write. A larger response is sent as compact JSON, which is valid in both formats.
 */
const weightMax = 32 * 1024 * 1024;

/** Reports whether the compact JSON in `pieces` is small enough to parse for reformatting. */
export function isShortEnough(pieces: readonly Uint8Array[]): boolean {
  return pieces.reduce((sum, piece) => sum + piece.length, 0) <= weightMax;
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
