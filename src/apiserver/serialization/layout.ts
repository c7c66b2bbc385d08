import type { JsonMap } from '../../api/formats/json.ts';

/**
 * Indented JSON and YAML are for people. Indents can make an answer hundreds of times as long, and YAML is slow to write: what is too
 * large for that goes out as compact JSON, which is both.
 */
const weightMax = 32 * 1024 * 1024;

/** Whether the compact JSON in these pieces may be read, to be laid out. */
export function isShortEnough(pieces: readonly Uint8Array[]): boolean {
  return pieces.reduce((sum, piece) => sum + piece.length, 0) <= weightMax;
}

/** `lineWeight`: how many characters could be written in the time that a line takes. */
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
