import { elementsCost } from '../cost.ts';
import type { Cost } from '../cost.ts';
import { spend } from '../effort.ts';
import { EvaluationError, noSuchOverload } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library, Overload } from '../functions.ts';
import {
  bool,
  bytes,
  double,
  duration,
  int,
  listOf,
  string,
  timestamp,
  typeParameter,
  uint,
} from '../types.ts';
import type { Type, TypeOf } from '../types.ts';
import { isOfType } from '../runtime-type.ts';
import { compareValues, Duration, equalValues, List, PlainList, Uint } from '../values.ts';
import type { Value } from '../values.ts';
import { checkedInt, checkedUint } from './operators.ts';

const a = typeParameter('A');
const list = listOf(a);
const ordered: readonly TypeOf<Value>[] = [int, uint, double, bool, duration, timestamp, string, bytes].map(
  (type) => type as TypeOf<Value>,
);

/** The types that sum() accepts, each with the sum of an empty list. */
const zeros: readonly (readonly [Type, Value])[] = [
  [int, 0n],
  [uint, new Uint(0n)],
  [double, 0],
  [duration, new Duration(0n)],
];

/** Defines one overload for each type of list whose elements are comparable. */
function orderedListOverloads(
  result: (type: Type) => Type,
  call: (list: List) => Value,
): readonly Overload[] {
  return ordered.map((type) => member([listOf(type)], result(type), call, elementsCost));
}

/** The Kubernetes list functions, version 3 of cel-go's list extension, and the set functions. */
export const listLibrary: Library = {
  isSorted: orderedListOverloads(
    () => bool,
    (items) => {
      for (let i = 1; i < items.length; i++)
        if (compareValues(items.at(i - 1), items.at(i))! > 0) return false;
      return true;
    },
  ),
  min: orderedListOverloads(
    (type) => type,
    (items) => extreme(items, 'min', -1),
  ),
  max: orderedListOverloads(
    (type) => type,
    (items) => extreme(items, 'max', 1),
  ),
  sum: zeros.map(([type, zero]) => member([listOf(type)], type, (items) => sum(items, zero), elementsCost)),
  indexOf: [member([list, a], int, (items, item) => indexOf([...items], item), elementsCost)],
  lastIndexOf: [member([list, a], int, (items, item) => lastIndexOf([...items], item), elementsCost)],
  slice: [member([list, int, int], list, slice)],
  distinct: [member([list], list, distinct)],
  reverse: [member([list], list, (items) => new PlainList([...items].toReversed()))],
  flatten: [
    member([listOf(list)], list, (items) => new PlainList(flatten(items, 1))),
    member([listOf(list), int], list, (items, depth) => {
      if (depth < 0n) throw new EvaluationError('flatten depth must be non-negative');
      return new PlainList(flatten(items, Number(depth)));
    }),
  ],
  sort: ordered.map((type) => member([listOf(type)], listOf(type), sorted)),
  // The expansion of the sortBy() macro.
  '@sortByAssociatedKeys': ordered.map((type) => member([list, listOf(type)], list, sortedBy)),
  'lists.range': [global([int], listOf(int), range)],
  'sets.contains': [
    global(
      [list, list],
      bool,
      (items, others) => [...others].every((other) => has(items, other)),
      pairCost(),
    ),
  ],
  'sets.equivalent': [
    global(
      [list, list],
      bool,
      (x, y) => [...x].every((item) => has(y, item)) && [...y].every((item) => has(x, item)),
      pairCost(2),
    ),
  ],
  'sets.intersects': [global([list, list], bool, (x, y) => [...x].some((item) => has(y, item)), pairCost())],
};

function extreme(items: List, name: string, sign: number): Value {
  if (items.length === 0) throw new EvaluationError(`${name} called on empty list`);
  let best = items.at(0);
  for (const item of items) if (compareValues(item, best)! * sign > 0) best = item;
  return best;
}

/** Takes the type of the sum from the first element, because the list can be dyn. */
function sum(items: List, zero: Value): Value {
  return items.length === 0 ? zero : [...items].reduce(added, zeroOf(items.at(0)));
}

function zeroOf(value: Value): Value {
  return zeros.find(([type]) => isOfType(value, type))?.[1] ?? null;
}

function added(x: Value, y: Value): Value {
  if (typeof x === 'bigint' && typeof y === 'bigint') return checkedInt(x + y);
  if (typeof x === 'number' && typeof y === 'number') return x + y;
  if (x instanceof Uint && y instanceof Uint) return checkedUint(x.value + y.value);
  if (x instanceof Duration && y instanceof Duration) return new Duration(checkedInt(x.nanos + y.nanos));
  throw noSuchOverload();
}

function indexOf(items: readonly Value[], item: Value): bigint {
  return BigInt(items.findIndex((one) => equalValues(one, item)));
}

function lastIndexOf(items: readonly Value[], item: Value): bigint {
  return BigInt(items.findLastIndex((one) => equalValues(one, item)));
}

function has(items: List, item: Value): boolean {
  return indexOf([...items], item) >= 0n;
}

function slice(items: List, from: bigint, to: bigint): List {
  const problem =
    from < 0n || to < 0n
      ? 'negative indexes not supported'
      : from > to
        ? 'start index must be less than or equal to end index'
        : to > items.length
          ? 'list is length ' + items.length
          : undefined;
  if (problem !== undefined) throw new EvaluationError(`cannot slice(${from}, ${to}), ${problem}`);
  return new PlainList([...items].slice(Number(from), Number(to)));
}

function distinct(items: List): List {
  const kept: Value[] = [];
  for (const item of items) if (indexOf(kept, item) < 0n) kept.push(item);
  return new PlainList(kept);
}

function flatten(items: List, depth: number, flat: Value[] = []): Value[] {
  for (const item of items) {
    if (depth > 0 && item instanceof List) flatten(item, depth - 1, flat);
    else flat.push(item);
  }
  return flat;
}

function sorted(items: List): List {
  return new PlainList([...items].toSorted((x, y) => compareValues(x, y) ?? 0));
}

function sortedBy(items: List, keys: List): List {
  const order = [...keys].map((key, index) => ({ key, index }));
  order.sort((x, y) => compareValues(x.key, y.key) ?? 0);
  return new PlainList(order.map(({ index }) => items.at(index)));
}

/** Keeps the list no larger than a request could hold. */
const rangeMax = 1_000_000n;

function range(end: bigint): List {
  if (end > rangeMax) throw new EvaluationError(`lists.range is limited to ${rangeMax} elements`);
  const length = Math.max(0, Number(end));
  spend(length);
  return new PlainList(Array.from({ length }, (_, index) => BigInt(index)));
}

/** The cost of comparing every pair of elements from two lists, `factor` times. */
function pairCost(factor = 1): Cost {
  const product = (x: number, y: number): number => (x === 0 || y === 0 ? 0 : x * y * factor);
  return {
    actual: ([x, y]) => 1 + product((x as List).length, (y as List).length),
    estimate: ([x, y]) => ({
      cost: { min: 1 + product(x!.size.min, y!.size.min), max: 1 + product(x!.size.max, y!.size.max) },
    }),
  };
}
