import { assert } from '../../../base/assert.ts';
import { concatBytes } from '../../../base/bytes.ts';
import { operators } from '../ast.ts';
import { comparisonCost, equalityCost, exactly, plus, scaled, traversalFactor } from '../cost.ts';
import type { Cost } from '../cost.ts';
import { EvaluationError, noSuchOverload } from '../failure.ts';
import { global } from '../functions.ts';
import type { Library, Overload } from '../functions.ts';
import { intMax, intMin, uintMax } from '../lexer.ts';
import {
  bool,
  bytes,
  double,
  duration,
  int,
  listOf,
  mapOf,
  optionalOf,
  string,
  timestamp,
  typeParameter,
  uint,
} from '../types.ts';
import type { Type } from '../types.ts';
import {
  compareValues,
  Duration,
  equalValues,
  isNumber,
  List,
  Mapping,
  Optional,
  PlainMap,
  sizeOf,
  Timestamp,
  Uint,
} from '../values.ts';
import type { Value } from '../values.ts';
import { checkedTimestamp } from './time.ts';

const a = typeParameter('A');
const b = typeParameter('B');

/** The cost of copying both operands into a result of their combined size. */
const joinCost: Cost = {
  actual: ([x, y]) => Math.ceil((sizeOf(x!) + sizeOf(y!)) * traversalFactor),
  estimate([x, y]) {
    const size = plus(x!.size, y!.size);
    return { cost: scaled(size, traversalFactor), size };
  },
};

const concatCost: Cost = {
  actual: () => 1,
  estimate: ([x, y]) => ({ cost: exactly(1), size: plus(x!.size, y!.size) }),
};

const searchCost: Cost = {
  actual: ([, list]) => sizeOf(list!),
  estimate: ([, list]) => ({ cost: list!.size }),
};

const inOptional: readonly Overload[] = [
  global([optionalOf(listOf(a)), int], optionalOf(a), findInOptional),
  global([optionalOf(mapOf(a, b)), a], optionalOf(b), findInOptional),
];

/**
 * The operators. `&&`, `||` and `?:` are here only for their types, because the planner short-circuits them.
 */
export const operatorLibrary: Library = {
  [operators.conditional]: [global([bool, a, a], a, (condition, yes, no) => (condition ? yes : no))],
  [operators.and]: [global([bool, bool], bool, (x, y) => x && y)],
  [operators.or]: [global([bool, bool], bool, (x, y) => x || y)],
  [operators.notStrictlyFalse]: [global([bool], bool, (x) => x)],
  [operators.not]: [global([bool], bool, (x) => !x)],
  [operators.negate]: [global([int], int, (x) => checkedInt(-x)), global([double], double, (x) => -x)],
  [operators.equals]: [global([a, a], bool, equalValues, equalityCost)],
  [operators.notEquals]: [global([a, a], bool, (x, y) => !equalValues(x, y), comparisonCost)],
  [operators.less]: orders((order) => order < 0),
  [operators.lessEquals]: orders((order) => order <= 0),
  [operators.greater]: orders((order) => order > 0),
  [operators.greaterEquals]: orders((order) => order >= 0),
  [operators.add]: [
    global([int, int], int, (x, y) => checkedInt(x + y)),
    global([uint, uint], uint, (x, y) => checkedUint(x.value + y.value)),
    global([double, double], double, (x, y) => x + y),
    global([string, string], string, (x, y) => x + y, joinCost),
    global([bytes, bytes], bytes, (x, y) => concatBytes([x, y]), joinCost),
    global([listOf(a), listOf(a)], listOf(a), (x, y) => x.concat(y), concatCost),
    global([timestamp, duration], timestamp, (x, y) => checkedTimestamp(x.nanos + y.nanos)),
    global([duration, timestamp], timestamp, (x, y) => checkedTimestamp(x.nanos + y.nanos)),
    global([duration, duration], duration, (x, y) => new Duration(checkedInt(x.nanos + y.nanos))),
  ],
  [operators.subtract]: [
    global([int, int], int, (x, y) => checkedInt(x - y)),
    global([uint, uint], uint, (x, y) => checkedUint(x.value - y.value)),
    global([double, double], double, (x, y) => x - y),
    global([timestamp, timestamp], duration, (x, y) => new Duration(checkedInt(x.nanos - y.nanos))),
    global([timestamp, duration], timestamp, (x, y) => checkedTimestamp(x.nanos - y.nanos)),
    global([duration, duration], duration, (x, y) => new Duration(checkedInt(x.nanos - y.nanos))),
  ],
  [operators.multiply]: [
    global([int, int], int, (x, y) => checkedInt(x * y)),
    global([uint, uint], uint, (x, y) => checkedUint(x.value * y.value)),
    global([double, double], double, (x, y) => x * y),
  ],
  [operators.divide]: [
    global([int, int], int, (x, y) => checkedInt(x / notZero(y, 'division by zero'))),
    global([uint, uint], uint, (x, y) => new Uint(x.value / notZero(y.value, 'division by zero'))),
    global([double, double], double, (x, y) => x / y),
  ],
  [operators.modulo]: [
    global([int, int], int, (x, y) => x % notZero(y, 'modulus by zero')),
    global([uint, uint], uint, (x, y) => new Uint(x.value % notZero(y.value, 'modulus by zero'))),
  ],
  [operators.in]: [
    global([a, listOf(a)], bool, (x, list) => [...list].some((one) => equalValues(x, one)), searchCost),
    global([a, mapOf(a, b)], bool, (key, map) => map.get(key) !== undefined),
  ],
  // The expansion of the transformMap() and transformMapEntry() macros.
  [operators.insert]: [
    global([mapOf(a, b), a, b], mapOf(a, b), (map, key, value) => insertInPlace(map, [[key, value]])),
    global([mapOf(a, b), mapOf(a, b)], mapOf(a, b), (map, other) => insertInPlace(map, entriesOf(other))),
  ],
  [operators.index]: [
    global([listOf(a), int], a, elementAt),
    global([mapOf(a, b), a], b, elementAt),
    ...inOptional,
  ],
  [operators.optionalIndex]: [
    global([listOf(a), int], optionalOf(a), (list, index) => new Optional(find(list, index))),
    global([mapOf(a, b), a], optionalOf(b), (map, key) => new Optional(find(map, key))),
    ...inOptional,
  ],
};

export function checkedInt(value: bigint): bigint {
  if (value < intMin || value > intMax) throw new EvaluationError('integer overflow');
  return value;
}

export function checkedUint(value: bigint): Uint {
  if (value < 0n || value > uintMax) throw new EvaluationError('unsigned integer overflow');
  return new Uint(value);
}

function notZero(value: bigint, message: string): bigint {
  if (value === 0n) throw new EvaluationError(message);
  return value;
}

/**
 * Defines the overloads of an ordering operator. Numbers compare across numeric types, and other values only
 * within their type.
 */
function orders(holds: (order: number) => boolean): readonly Overload[] {
  const compare = (x: Value, y: Value): boolean => {
    const order = compareValues(x, y);
    if (order === undefined) throw noSuchOverload();
    return holds(order);
  };
  const numbers: readonly Type[] = [int, uint, double];
  const others: readonly Type[] = [bool, timestamp, duration];
  return [
    ...others.map((type) => global([type, type], bool, compare)),
    ...[string, bytes].map((type) => global([type, type], bool, compare, comparisonCost)),
    ...numbers.flatMap((x) => numbers.map((y) => global([x, y], bool, compare))),
  ];
}

/**
 * Evaluates `container[key]`.
 *
 * @throws EvaluationError if there is no such element
 */
export function elementAt(container: Value, key: Value): Value {
  const found = find(container, key);
  if (found !== undefined) return found;
  if (container instanceof List) throw new EvaluationError(`index out of bounds: ${shownKey(key)}`);
  throw new EvaluationError(`no such key: ${shownKey(key)}`);
}

/** Like `elementAt`, but returns undefined for a missing element. */
export function find(container: Value, key: Value): Value | undefined {
  if (container instanceof Mapping) return container.get(key);
  // Selecting from null is not an error, so that `has(oldObject.spec)` is false on create.
  if (!(container instanceof List)) return undefined;
  if (!isNumber(key)) throw new EvaluationError(`unsupported index type in list: ${shownKey(key)}`);
  const index = Number(key instanceof Uint ? key.value : key);
  if (!Number.isInteger(index)) throw new EvaluationError(`unsupported index value ${index} in list`);
  return index >= 0 && index < container.length ? container.at(index) : undefined;
}

function entriesOf(map: Mapping): (readonly [Value, Value])[] {
  return Array.from(map.keys(), (key) => [key, map.get(key)!] as const);
}

/**
 * Inserts in place. This is safe because only macros call it, on an accumulator that nothing else can
 * reference yet.
 */
function insertInPlace(map: Mapping, entries: readonly (readonly [Value, Value])[]): Mapping {
  assert(map instanceof PlainMap, 'the accumulator of a map macro must be a PlainMap');
  for (const [key, value] of entries) {
    if (map.get(key) !== undefined) {
      throw new EvaluationError(`insert failed: key ${shownKey(key)} already exists`);
    }
    map.add(key, value);
  }
  return map;
}

function findInOptional({ value }: Optional, key: Value): Optional {
  return new Optional(value === undefined ? undefined : find(value, key));
}

function shownKey(key: Value): string {
  if (key instanceof Uint) return String(key.value);
  return key === null || typeof key !== 'object' ? String(key) : key instanceof Timestamp ? 'timestamp' : '';
}
