import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import { dictionary } from '../../../base/dictionary.ts';
import { compareStrings } from '../../../base/order.ts';
import { spendOn } from '../effort.ts';
import { EvaluationError } from '../failure.ts';
import { Duration, List, Mapping, Timestamp, typeNameOf, Uint } from '../values.ts';
import type { Value } from '../values.ts';
import { convertedText } from './conversions.ts';

/** The maximum precision that JavaScript supports. */
const precisionMax = 100;

const hexadecimalMessage = 'only integers, byte buffers, and strings can be formatted as hex';

/** For each verb, the type kinds that it accepts and the error for other types. */
export const clauses = dictionary<readonly [kinds: string, message: string]>({
  s: [
    'string bool bytes int uint double map list type duration timestamp null',
    'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
  ],
  d: ['int uint', 'decimal clause can only be used on integers'],
  f: ['double string', 'fixed-point clause can only be used on doubles'],
  e: ['double string', 'scientific clause can only be used on doubles'],
  b: ['int uint bool', 'only integers and bools can be formatted as binary'],
  o: ['int uint', 'octal clause can only be used on integers'],
  x: ['int uint string bytes', hexadecimalMessage],
  X: ['int uint string bytes', hexadecimalMessage],
});

/** Implements `'%s has %d'.format([name, count])`. */
export function formatText(format: string, values: List): string {
  let used = 0;
  return format.replaceAll(/%(?:%|(?:\.(\d+))?([^]?))/gu, (clause, precision?: string, verb = '') => {
    if (clause === '%%') return '%';
    if (used >= values.length) throw new EvaluationError(`index ${used} out of range`);
    return formatOne(values.at(used++), verb, Math.min(Number(precision ?? 6), precisionMax));
  });
}

function formatOne(value: Value, verb: string, precision: number): string {
  spendOn(value);
  switch (verb) {
    case 's':
      return shown(value, false);
    case 'd':
      if (typeof value === 'bigint') return String(value);
      if (value instanceof Uint) return String(value.value);
      throw clauseTypeError(verb, value);
    case 'f':
    case 'e':
      if (typeof value !== 'number') throw clauseTypeError(verb, value);
      if (!Number.isFinite(value)) return String(value).replace('Infinity', '∞');
      return verb === 'f' ? fixedPoint(value, precision) : scientific(value);
    case 'b':
      if (typeof value === 'boolean') return value ? '1' : '0';
      return based(value, 2, verb);
    case 'o':
      return based(value, 8, verb);
    case 'x':
    case 'X': {
      const text =
        typeof value === 'string'
          ? encodeUtf8(value).toHex()
          : value instanceof Uint8Array
            ? value.toHex()
            : based(value, 16, verb);
      return verb === 'X' ? text.toUpperCase() : text;
    }
    default:
      throw new EvaluationError(
        `could not parse formatting clause: unrecognized formatting clause "${verb}"`,
      );
  }
}

function clauseTypeError(verb: string, value: Value): EvaluationError {
  return new EvaluationError(`error during formatting: ${clauses[verb]![1]}, was given ${typeNameOf(value)}`);
}

/** Formats like Go's message printer for en-US: `1,234.50`. */
function fixedPoint(value: number, precision: number): string {
  // From 1e21 on, toFixed() uses exponent notation.
  const text =
    Math.abs(value) < 1e21 ? value.toFixed(precision) : BigInt(value) + (0).toFixed(precision).slice(1);
  return text.replace(/\d+/, (whole) => {
    const first = whole.length % 3 || 3;
    return whole.slice(0, first) + whole.slice(first).replaceAll(/.../g, ',$&');
  });
}

/** Formats as `1.234500×10⁰³`, regardless of the requested precision. */
function scientific(value: number): string {
  const [digits, exponent = ''] = value.toExponential(6).split('e');
  const raised = exponent
    .slice(1)
    .padStart(2, '0')
    .replaceAll(/\d/g, (digit) => '⁰¹²³⁴⁵⁶⁷⁸⁹'[Number(digit)]!);
  return `${digits}×10${exponent.startsWith('-') ? '⁻' : ''}${raised}`;
}

function based(value: Value, base: number, verb: string): string {
  if (typeof value === 'bigint') return value.toString(base);
  if (value instanceof Uint) return value.value.toString(base);
  throw clauseTypeError(verb, value);
}

function shown(value: Value, isInside: boolean): string {
  const text = formatValue(value, isInside);
  spendOn(text);
  return text;
}

/** Formats a value for `%s`. Strings inside lists and maps are quoted. */
function formatValue(value: Value, isInside: boolean): string {
  if (value instanceof List) return `[${Array.from(value, (item) => shown(item, true)).join(', ')}]`;
  if (value instanceof Mapping) {
    const entries = Array.from(value.keys(), (key) => [shown(key, true), shown(value.get(key)!, true)]);
    const texts = entries.toSorted(([a], [b]) => compareStrings(a!, b!)).map((entry) => entry.join(':'));
    return `{${texts.join(', ')}}`;
  }
  if (!isInside) return convertedText(value);
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Uint8Array) return `b${JSON.stringify(decodeUtf8(value))}`;
  if (value instanceof Timestamp) return `timestamp(${JSON.stringify(convertedText(value))})`;
  if (value instanceof Duration) return `duration(${JSON.stringify(convertedText(value))})`;
  return typeof value === 'number' ? value.toFixed(6) : convertedText(value);
}
