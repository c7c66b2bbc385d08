import { encodeUtf8 } from '../../../base/bytes.ts';
import { scaled, traversal, traversalFactor } from '../cost.ts';
import type { Cost, Range } from '../cost.ts';
import { EvaluationError } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { intMax, intMin, uintMax } from '../lexer.ts';
import {
  bool,
  bytes,
  double,
  duration,
  dyn,
  int,
  listOf,
  mapOf,
  string,
  timestamp,
  typeOfType,
  typeParameter,
  uint,
} from '../types.ts';
import { sizeOf, TypeValue, typeNameOf, Uint } from '../values.ts';
import type { Duration, Timestamp, Value } from '../values.ts';
import { checkedTimestamp, durationText, parseDuration, parseTimestamp, timestampText } from './time.ts';

const a = typeParameter('A');
const b = typeParameter('B');
const size = (value: Value): bigint => BigInt(sizeOf(value));

/** The type conversion functions, and size(). */
export const conversionLibrary: Library = {
  size: [string, bytes, listOf(a), mapOf(a, b)].flatMap((type) => [
    global([type], int, size),
    member([type], int, size),
  ]),
  dyn: [global([a], dyn, (value) => value)],
  type: [global([a], typeOfType(a), (value) => new TypeValue(typeNameOf(value)))],
  bool: [global([bool], bool, (value) => value), global([string], bool, boolOf)],
  int: [
    global([int], int, (value) => value),
    global([uint], int, ({ value }) => checkRange(value, intMin, intMax, 'integer overflow')),
    global([double], int, (value) => wholeOfDouble(value, intMin, intMax, 'integer overflow')),
    global([string], int, (text) => numeral(text, 'int', /^[+-]?0*\d{1,19}$/, intMin, intMax)),
    global([timestamp], int, ({ nanos }) => (nanos - floorRest(nanos)) / 1_000_000_000n),
    global([duration], int, ({ nanos }) => nanos),
  ],
  uint: [
    global([uint], uint, (value) => value),
    global([int], uint, (value) => new Uint(checkRange(value, 0n, uintMax, 'unsigned integer overflow'))),
    global(
      [double],
      uint,
      (value) => new Uint(wholeOfDouble(value, 0n, uintMax, 'unsigned integer overflow')),
    ),
    global([string], uint, (text) => new Uint(numeral(text, 'uint', /^0*\d{1,20}$/, 0n, uintMax))),
  ],
  double: [
    global([double], double, (value) => value),
    global([int], double, Number),
    global([uint], double, ({ value }) => Number(value)),
    global([string], double, doubleOf),
  ],
  string: [
    global([string], string, (value) => value),
    global(
      [bytes],
      string,
      textOfBytes,
      resized(({ min, max }) => ({ min: min / 4, max })),
    ),
    ...[bool, int, uint, double, timestamp, duration].map((type) =>
      global([type], string, (value: Value) => convertedText(value)),
    ),
  ],
  bytes: [
    global([bytes], bytes, (value) => value),
    global(
      [string],
      bytes,
      encodeUtf8,
      resized(({ min, max }) => ({ min, max: max * 4 })),
    ),
  ],
  timestamp: [
    global([timestamp], timestamp, (value) => value),
    global([int], timestamp, (seconds) => checkedTimestamp(seconds * 1_000_000_000n)),
    global([string], timestamp, (text): Timestamp => {
      const time = parseTimestamp(text);
      if (time === undefined) throw conversionError('string', 'google.protobuf.Timestamp');
      return time;
    }),
  ],
  duration: [
    global([duration], duration, (value) => value),
    global([string], duration, (text): Duration => {
      const length = parseDuration(text);
      if (length === undefined) throw conversionError('string', 'google.protobuf.Duration');
      return length;
    }),
  ],
};

/** The cost of traversing the argument. `next` computes the size of the result from that of the argument. */
function resized(next: (size: Range) => Range): Cost {
  return {
    actual: traversal(0).actual,
    estimate: ([value]) => ({ cost: scaled(value!.size, traversalFactor), size: next(value!.size) }),
  };
}

/** Returns the result of string() for a value. */
export function convertedText(value: Value): string {
  if (value instanceof Uint) return String(value.value);
  if (value instanceof Uint8Array) return textOfBytes(value);
  if (value === null) return 'null';
  if (typeof value === 'number') return doubleText(value);
  if (typeof value !== 'object') return String(value);
  if (value instanceof TypeValue) return value.name;
  return 'nanos' in value ? timeText(value) : typeNameOf(value);
}

function timeText(value: Timestamp | Duration): string {
  return typeNameOf(value) === 'google.protobuf.Duration' ? durationText(value) : timestampText(value);
}

/** Formats a double like Go's `%g`, with at least two exponent digits. */
function doubleText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
  const magnitude = Math.abs(value);
  if (magnitude !== 0 && (magnitude < 1e-4 || magnitude >= 1e6)) {
    return value.toExponential().replace(/e([+-])(\d)$/, 'e$10$2');
  }
  return Object.is(value, -0) ? '-0' : String(value);
}

function textOfBytes(value: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(value);
  } catch {
    throw new EvaluationError('invalid UTF-8 in bytes, cannot convert to string');
  }
}

function conversionError(from: string, to: string): EvaluationError {
  return new EvaluationError(['type conversion error from', `'${from}'`, 'to', `'${to}'`].join(' '));
}

function boolOf(text: string): boolean {
  if (/^(?:1|t|T|true|TRUE|True)$/.test(text)) return true;
  if (/^(?:0|f|F|false|FALSE|False)$/.test(text)) return false;
  throw conversionError('string', 'bool');
}

function numeral(text: string, type: string, shape: RegExp, min: bigint, max: bigint): bigint {
  const value = shape.test(text) ? BigInt(text.replace(/^\+/, '')) : undefined;
  if (value === undefined || value < min || value > max) throw conversionError('string', type);
  return value;
}

function doubleOf(text: string): number {
  if (/^[+-]?(?:inf|infinity)$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  if (/^nan$/i.test(text)) return Number.NaN;
  if (!/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/.test(text))
    throw conversionError('string', 'double');
  return Number(text);
}

function checkRange(value: bigint, min: bigint, max: bigint, message: string): bigint {
  if (value < min || value > max) throw new EvaluationError(message);
  return value;
}

/** Truncates toward zero. */
function wholeOfDouble(value: number, min: bigint, max: bigint, message: string): bigint {
  if (!Number.isFinite(value)) throw new EvaluationError(message);
  return checkRange(BigInt(Math.trunc(value)), min, max, message);
}

function floorRest(nanos: bigint): bigint {
  const rest = nanos % 1_000_000_000n;
  return rest < 0n ? rest + 1_000_000_000n : rest;
}
