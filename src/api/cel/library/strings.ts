import {
  estimatedAsOne,
  exactly,
  plus,
  regexCost,
  scaled,
  times,
  traversal,
  traversalFactor,
  elementsCost,
} from '../cost.ts';
import type { Cost } from '../cost.ts';
import { characterEffort, spend, spendOn } from '../effort.ts';
import { EvaluationError } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { compileRegex } from '../regex.ts';
import { bool, dyn, int, listOf, string } from '../types.ts';
import { characterCount, PlainList, sizeOf } from '../values.ts';
import type { List } from '../values.ts';
import { formatText } from './format-text.ts';

/** The estimate is based on the affix, and the actual cost on the string that is searched. */
const affixCost: Cost = { actual: traversal(0).actual, estimate: traversal(1).estimate };

const containsCost: Cost = {
  actual: ([text, part]) =>
    Math.ceil(sizeOf(text!) * traversalFactor) * Math.ceil(sizeOf(part!) * traversalFactor),
  estimate: ([text, part]) => ({
    cost: times(scaled(text!.size, traversalFactor), scaled(part!.size, traversalFactor)),
  }),
};

const readCost = traversal(0, 1, true);

const splitCost: Cost = {
  actual: traversal(0, 2).actual,
  estimate: ([text, , count]) => ({
    cost: scaled(text!.size, 2 * traversalFactor),
    size: {
      min: 0,
      max: typeof count?.literal === 'bigint' && count.literal >= 0n ? Number(count.literal) : text!.size.max,
    },
  }),
};

/**
 * The result is largest if the shortest possible pattern matches as often as it fits and the replacement is
 * as long as possible.
 */
const replaceCost: Cost = {
  actual: traversal(0, 2).actual,
  estimate([text, part, next]) {
    const bound = (size: number, from: number, to: number, isLonger: boolean): number => {
      if (from === 0) return size + times(exactly(size + 1), exactly(to)).max;
      if (!isLonger) return size;
      return times(exactly(Math.ceil(size / from)), exactly(to)).max;
    };
    const max = bound(text!.size.max, part!.size.min, next!.size.max, next!.size.max > part!.size.min);
    const min = bound(text!.size.min, part!.size.max, next!.size.min, part!.size.max > next!.size.min);
    return { cost: scaled(text!.size, 2 * traversalFactor), size: { min, max } };
  },
};

const joinCost: Cost = {
  actual: (_, result) => Math.ceil(sizeOf(result) * 2 * traversalFactor),
  estimate([list, separator]) {
    const between = { min: Math.max(0, list!.size.min - 1), max: Math.max(0, list!.size.max - 1) };
    const size = plus(times(list!.size, list!.elementSize()), times(separator?.size ?? exactly(0), between));
    return { cost: scaled(size, traversalFactor), size };
  },
};

/** In the worst case, every character is a separate match. */
const foundCost: Cost = {
  actual: regexCost.actual,
  estimate: (parameters) => ({
    ...regexCost.estimate(parameters),
    size: { min: 0, max: parameters[0]!.size.max },
  }),
};

/**
 * The standard string functions, version 2 of cel-go's string extension, and Kubernetes' find() and
 * findAll(). Indexes count code points, not UTF-16 code units.
 */
export const stringLibrary: Library = {
  startsWith: [member([string, string], bool, (text, part) => text.startsWith(part), affixCost)],
  endsWith: [member([string, string], bool, (text, part) => text.endsWith(part), affixCost)],
  contains: [member([string, string], bool, contains, containsCost)],
  matches: [
    global(
      [string, string],
      bool,
      (text, pattern) => compileRegex(pattern).test(text),
      estimatedAsOne(regexCost),
    ),
    member([string, string], bool, (text, pattern) => compileRegex(pattern).test(text), regexCost),
  ],
  find: [
    member(
      [string, string],
      string,
      (text, pattern) => compileRegex(pattern).findAll(text, 1)[0] ?? '',
      foundCost,
    ),
  ],
  findAll: [
    member([string, string], listOf(string), (text, pattern) => findAll(text, pattern, -1n), foundCost),
    member([string, string, int], listOf(string), findAll, foundCost),
  ],
  charAt: [member([string, int], string, (text, index) => slice(text, index, index + 1n, true))],
  indexOf: [
    member([string, string], int, (text, part) => indexOf(text, part, 0n), elementsCost),
    member([string, string, int], int, indexOf, elementsCost),
  ],
  lastIndexOf: [
    member([string, string], int, (text, part) => lastIndexOf(text, part, undefined), elementsCost),
    member([string, string, int], int, lastIndexOf, elementsCost),
  ],
  lowerAscii: [
    member([string], string, (text) => text.replaceAll(/[A-Z]+/g, (part) => part.toLowerCase()), readCost),
  ],
  upperAscii: [
    member([string], string, (text) => text.replaceAll(/[a-z]+/g, (part) => part.toUpperCase()), readCost),
  ],
  trim: [member([string], string, trim, readCost)],
  replace: [
    member([string, string, string], string, (text, from, to) => replace(text, from, to, -1n), replaceCost),
    member([string, string, string, int], string, replace, replaceCost),
  ],
  split: [
    member([string, string], listOf(string), (text, by) => split(text, by, -1n), splitCost),
    member([string, string, int], listOf(string), split, splitCost),
  ],
  substring: [
    member([string, int], string, (text, from) => slice(text, from, undefined), readCost),
    member([string, int, int], string, slice, readCost),
  ],
  join: [
    member([listOf(string)], string, (list) => join(list, ''), joinCost),
    member([listOf(string), string], string, join, joinCost),
  ],
  format: [member([string, listOf(dyn)], string, formatText, traversal(0))],
  'strings.quote': [global([string], string, quote, traversal(0))],
};

function findAll(text: string, pattern: string, max: bigint): List {
  return new PlainList(compileRegex(pattern).findAll(text, max < 0n ? Infinity : Number(max)));
}

/** In the worst case, a search compares most of the substring at every position. */
const pairEffort = 0.002;

function spendOnSearch(text: string, part: string): void {
  spend(Math.max(0, text.length - part.length) * part.length * pairEffort);
}

function contains(text: string, part: string): boolean {
  spendOnSearch(text, part);
  return text.includes(part);
}

function outOfRange(index: bigint): EvaluationError {
  return new EvaluationError(`index out of range: ${index}`);
}

/** Returns a substring. For `charAt` (`isOne`), the index may be one past the end. */
function slice(text: string, from: bigint, to: bigint | undefined, isOne = false): string {
  const characters = [...text];
  const length = BigInt(characters.length);
  if (!isOne && to !== undefined && from > to) {
    throw new EvaluationError(`invalid substring range. start: ${from}, end: ${to}`);
  }
  if (from < 0n || from > length) throw outOfRange(from);
  if (!isOne && to !== undefined && to > length) throw outOfRange(to);
  return characters.slice(Number(from), to === undefined ? undefined : Number(to)).join('');
}

function indexOf(text: string, part: string, from: bigint): bigint {
  if (part === '') return from;
  const characters = [...text];
  if (from < 0n) throw outOfRange(from);
  const skipped = characters.slice(0, Number(from)).join('');
  spendOnSearch(text, part);
  const found = text.indexOf(part, skipped.length);
  return found < 0 ? -1n : BigInt(characterCount(text.slice(0, found)));
}

function lastIndexOf(text: string, part: string, from: bigint | undefined): bigint {
  const characters = [...text];
  if (part === '') return from ?? BigInt(characters.length);
  if (from === undefined && characters.length === 0) return -1n;
  const last = from ?? BigInt(characters.length - 1);
  if (last < 0n) throw outOfRange(last);
  if (last >= characters.length) return -1n;
  spendOnSearch(text, part);
  const found = text.lastIndexOf(part, characters.slice(0, Number(last)).join('').length);
  return found < 0 ? -1n : BigInt(characterCount(text.slice(0, found)));
}

/** Trims Unicode white space. JavaScript's trim() differs: it removes U+FEFF and keeps U+0085. */
function trim(text: string): string {
  // A pattern for trailing white space would be retried at each position of a long run of spaces.
  return /\P{White_Space}(?:[^]*\P{White_Space})?/u.exec(text)?.[0] ?? '';
}

/** Replaces at most `count` occurrences, or all of them if `count` is negative. */
function replace(text: string, from: string, to: string, count: bigint): string {
  if (count === 0n) return text;
  spendOnSearch(text, from);
  const parts = from === '' ? ['', ...text, ''] : text.split(from);
  const replaced = Math.min(parts.length - 1, count < 0n ? Infinity : Number(count));
  spend(parts.length + replaced * to.length * characterEffort);
  return [parts.slice(0, replaced + 1).join(to), ...parts.slice(replaced + 1)].join(from);
}

function split(text: string, by: string, count: bigint): List {
  if (count === 0n) return new PlainList([]);
  spendOnSearch(text, by);
  const parts = by === '' ? [...text] : text.split(by);
  spend(parts.length);
  if (count < 0n || parts.length <= count) return new PlainList(parts);
  const last = Number(count) - 1;
  return new PlainList([...parts.slice(0, last), parts.slice(last).join(by)]);
}

function join(list: List, separator: string): string {
  const parts: string[] = [];
  for (const item of list) {
    if (typeof item !== 'string') throw new EvaluationError('no such overload');
    spendOn(item);
    spendOn(separator);
    parts.push(item);
  }
  return parts.join(separator);
}

const escapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  '"': '\\"',
};

function quote(text: string): string {
  const escaped = Array.from(text, (character) => escapes[character] ?? character);
  return `"${escaped.join('')}"`;
}
