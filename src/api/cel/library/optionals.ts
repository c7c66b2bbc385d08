import { EvaluationError, noSuchOverload } from '../failure.ts';
import { global, member } from '../functions.ts';
import type { Library } from '../functions.ts';
import { bool, listOf, optionalOf, typeParameter } from '../types.ts';
import { Duration, equalValues, List, Mapping, Optional, PlainList } from '../values.ts';
import type { Value } from '../values.ts';
import { find } from './operators.ts';

const a = typeParameter('A');

/** Functions on optional values, such as `optional.of(x)` and `.orValue(y)`. */
export const optionalLibrary: Library = {
  'optional.of': [global([a], optionalOf(a), (value) => new Optional(value))],
  'optional.ofNonZeroValue': [
    global([a], optionalOf(a), (value) => new Optional(isZero(value) ? undefined : value)),
  ],
  'optional.none': [global([], optionalOf(a), () => new Optional(undefined))],
  hasValue: [member([optionalOf(a)], bool, ({ value }) => value !== undefined)],
  value: [
    member([optionalOf(a)], a, ({ value }) => {
      if (value === undefined) throw new EvaluationError('optional.none() dereference');
      return value;
    }),
  ],
  first: [member([listOf(a)], optionalOf(a), (list) => new Optional(find(list, 0n)))],
  last: [member([listOf(a)], optionalOf(a), (list) => new Optional(find(list, BigInt(list.length - 1))))],
  'optional.unwrap': [global([listOf(optionalOf(a))], listOf(a), unwrap)],
  unwrapOpt: [member([listOf(optionalOf(a))], listOf(a), unwrap)],
  // The planner evaluates the alternative only if it is needed.
  or: [member([optionalOf(a), optionalOf(a)], optionalOf(a), (x, y) => (x.value === undefined ? y : x))],
  orValue: [member([optionalOf(a), a], a, ({ value }, other) => value ?? (value === null ? null : other))],
};

function unwrap(list: List): List {
  const values = Array.from(list, (item) => {
    if (!(item instanceof Optional)) throw noSuchOverload();
    return item.value;
  });
  return new PlainList(values.filter((value) => value !== undefined));
}

function isZero(value: Value): boolean {
  if (value === null || value === false || value === '') return true;
  if (value instanceof List || value instanceof Uint8Array) return value.length === 0;
  if (value instanceof Mapping) return value.size === 0;
  if (value instanceof Duration) return value.nanos === 0n;
  return equalValues(value, 0n);
}
