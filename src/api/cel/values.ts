import { compareBytes, equalBytes } from '../../base/bytes.ts';
import { compareStrings } from '../../base/order.ts';
import { spend, spendOn } from './effort.ts';

/**
 * A run-time value. Ints are bigints and doubles are numbers, so that 1 and 1.0 are distinct. Lists and maps
 * are abstract classes, so that JSON is converted only where a program reads it.
 */
export type Value =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | Uint
  | Timestamp
  | Duration
  | TypeValue
  | Optional
  | Foreign
  | List
  | Mapping;

export class Uint {
  readonly value: bigint;
  constructor(value: bigint) {
    this.value = value;
  }
}

/** Nanoseconds since the Unix epoch. */
export class Timestamp {
  readonly nanos: bigint;
  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

export class Duration {
  readonly nanos: bigint;
  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

export class TypeValue {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

export class Optional {
  readonly value: Value | undefined;
  constructor(value: Value | undefined) {
    this.value = value;
  }
}

/** An opaque value that only functions can inspect. `equals` is called only with a value of the same type. */
export abstract class Foreign {
  abstract readonly typeName: string;
  abstract equals(other: Foreign): boolean;
  /** The size used for costs. Defaults to 1. */
  get size(): number {
    return 1;
  }
}

export abstract class List {
  abstract readonly length: number;
  /** `index` must be in [0, length). */
  abstract at(index: number): Value;

  *[Symbol.iterator](): Iterator<Value> {
    spend(this.length);
    for (let index = 0; index < this.length; index++) yield this.at(index);
  }

  /** Evaluates `this + other`. */
  concat(other: List): List {
    return new PlainList([...this, ...other]);
  }

  equals(other: List): boolean {
    if (this.length !== other.length) return false;
    for (let index = 0; index < this.length; index++) {
      if (!equalValues(this.at(index), other.at(index))) return false;
    }
    return true;
  }
}

export class PlainList extends List {
  readonly items: readonly Value[];
  constructor(items: readonly Value[]) {
    super();
    this.items = items;
  }
  get length(): number {
    return this.items.length;
  }
  at(index: number): Value {
    return this.items[index]!;
  }
}

/** A map, or an object whose field names are the keys. */
export abstract class Mapping {
  abstract readonly size: number;
  abstract keys(): Iterable<Value>;
  /** Returns undefined if the key is absent. */
  abstract get(key: Value): Value | undefined;
  /** The name of the run-time type. Objects override it. */
  get typeName(): string {
    return 'map';
  }
}

export class PlainMap extends Mapping {
  readonly #entries: Map<unknown, readonly [key: Value, value: Value]>;

  constructor(entries: Iterable<readonly [Value, Value]>) {
    super();
    this.#entries = new Map(Array.from(entries, (entry) => [keyOf(entry[0]), entry]));
  }
  get size(): number {
    return this.#entries.size;
  }
  *keys(): Iterable<Value> {
    spend(this.size);
    for (const [key] of this.#entries.values()) yield key;
  }
  /** Only for use while the map is being built. */
  add(key: Value, value: Value): void {
    this.#entries.set(keyOf(key), [key, value]);
  }
  get(key: Value): Value | undefined {
    return this.#entries.get(keyOf(key))?.[1];
  }
}

/** Returns the lookup key for a value. Equal numbers of different types share a key. */
function keyOf(key: Value): unknown {
  spendOn(key);
  if (key instanceof Uint) return key.value;
  return typeof key === 'number' && Number.isInteger(key) ? BigInt(key) : key;
}

export function isNumber(value: Value): value is bigint | number | Uint {
  return typeof value === 'bigint' || typeof value === 'number' || value instanceof Uint;
}

/** Reports whether two values are equal. Only numbers can be equal across types. */
export function equalValues(a: Value, b: Value): boolean {
  spend(1);
  if (typeof a !== 'string' || (typeof b === 'string' && a.length === b.length)) spendOn(a);
  if (a === b) return true;
  if (isNumber(a) && isNumber(b)) return compareNumbers(a, b) === 0;
  if (a instanceof List) return b instanceof List && a.equals(b);
  if (a instanceof Mapping) return b instanceof Mapping && equalMaps(a, b);
  if (a instanceof Uint8Array) return b instanceof Uint8Array && equalBytes(a, b);
  if (a instanceof Timestamp) return b instanceof Timestamp && a.nanos === b.nanos;
  if (a instanceof Duration) return b instanceof Duration && a.nanos === b.nanos;
  if (a instanceof TypeValue) return b instanceof TypeValue && a.name === b.name;
  if (a instanceof Foreign) return b instanceof Foreign && a.typeName === b.typeName && a.equals(b);
  if (!(a instanceof Optional) || !(b instanceof Optional)) return false;
  if (a.value === undefined || b.value === undefined) return a.value === b.value;
  return equalValues(a.value, b.value);
}

function equalMaps(a: Mapping, b: Mapping): boolean {
  if (a.size !== b.size) return false;
  for (const key of a.keys()) {
    const other = b.get(key);
    if (other === undefined || !equalValues(a.get(key)!, other)) return false;
  }
  return true;
}

function compareNumbers(a: bigint | number | Uint, b: bigint | number | Uint): number {
  const [x, y] = [a instanceof Uint ? a.value : a, b instanceof Uint ? b.value : b];
  // JavaScript compares bigints with numbers exactly. NaN is neither less, equal nor greater.
  return x < y ? -1 : x > y ? 1 : x == y ? 0 : Number.NaN; // oxlint-disable-line eqeqeq
}

/**
 * Returns a negative number, zero or a positive number. Returns NaN for unordered numbers, and undefined for
 * types that cannot be compared.
 */
export function compareValues(a: Value, b: Value): number | undefined {
  spend(1);
  spendOn(a);
  if (isNumber(a)) return isNumber(b) ? compareNumbers(a, b) : undefined;
  if (typeof a === 'string') return typeof b === 'string' ? compareStrings(a, b) : undefined;
  if (typeof a === 'boolean') return typeof b === 'boolean' ? Number(a) - Number(b) : undefined;
  if (a instanceof Uint8Array) return b instanceof Uint8Array ? compareBytes(a, b) : undefined;
  if (a instanceof Timestamp) return b instanceof Timestamp ? compareNumbers(a.nanos, b.nanos) : undefined;
  if (a instanceof Duration) return b instanceof Duration ? compareNumbers(a.nanos, b.nanos) : undefined;
  return undefined;
}

/** Returns the name of `type(value)`. */
export function typeNameOf(value: Value): string {
  if (value === null) return 'null_type';
  switch (typeof value) {
    case 'boolean':
      return 'bool';
    case 'bigint':
      return 'int';
    case 'number':
      return 'double';
    case 'string':
      return 'string';
  }
  if (value instanceof Uint8Array) return 'bytes';
  if (value instanceof Uint) return 'uint';
  if (value instanceof List) return 'list';
  if (value instanceof Timestamp) return 'google.protobuf.Timestamp';
  if (value instanceof Duration) return 'google.protobuf.Duration';
  if (value instanceof TypeValue) return 'type';
  return value instanceof Optional ? 'optional_type' : value.typeName;
}

/**
 * Returns the size that costs are based on: the number of characters, bytes or elements, and 1 for other
 * values.
 */
export function sizeOf(value: Value): number {
  if (typeof value === 'string') return characterCount(value);
  if (value instanceof Uint8Array || value instanceof List) return value.length;
  return value instanceof Mapping || value instanceof Foreign ? value.size : 1;
}

/** Returns the number of Unicode code points. */
export function characterCount(text: string): number {
  let count = text.length;
  for (let index = 1; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code >= 0xdc_00 && code <= 0xdf_ff) count--;
  }
  return count;
}
