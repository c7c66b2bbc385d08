import { sortStrings } from '../../base/order.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { canonicalBase64 } from '../formats/base64.ts';
import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { isMap, listOf, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isJsonNumber } from '../formats/large-integers.ts';
import { canonicalQuantityText, quantityProblem, quantityShapeMessage } from '../formats/quantity.ts';
import { canonicalMicroTime, canonicalTime } from '../formats/time.ts';
import { isInvalidEmptyList } from './invalid-empty-lists.ts';
import { structNamed } from './library.ts';
import type { FieldType, ListType, MapType, ScalarType, Struct, VariantType } from './schema.ts';
import { absentValue, fromSlots, isOmitted, isSortedMap, zeroOf } from './zero.ts';

/**
 * An object in canonical form, as it looks after a round trip through its Go struct. Fields are in struct
 * order, and unknown fields are dropped. Zero values are dropped for omitempty fields and added for the
 * others (`resources: {}`, `lastProbeTime: null`). Quantities, times and bytes have their canonical text.
 *
 * This form is stored, because clients compare and patch it. Values that are already canonical are not
 * copied, which is the common case because most clients are Go programs.
 */
export interface Canonical {
  readonly value: JsonMap;
  /** The paths of fields that are not in the schema, in document order. */
  readonly unknownFields: readonly string[];
}

/**
 * Converts `value` to the canonical form of `type`. Errors match Go's decoder. `known` is another canonical
 * object of the same type; parts that `value` shares with it are skipped.
 */
export function canonicalize(
  value: unknown,
  type: string | Struct,
  known?: JsonMap,
): Result<Canonical, string> {
  return walkedBy(new Walk(), value, type, known);
}

/** Like `canonicalize`, for an object that was decoded before. If it was stored, it may have integers beyond 2^53. */
export function canonicalizeAgain(
  value: unknown,
  type: string | Struct,
  known?: JsonMap,
): Result<Canonical, string> {
  return walkedBy(new Walk({ keepsLargeIntegers: true }), value, type, known);
}

function walkedBy(
  walk: Walk,
  value: unknown,
  type: string | Struct,
  known?: JsonMap,
): Result<Canonical, string> {
  const result = walk.root(typeof type === 'string' ? structNamed(type) : type, value, known);
  return walk.problem === undefined
    ? ok({ value: result as JsonMap, unknownFields: walk.unknownFields.list })
    : err(walk.problem);
}

/**
 * Returns a canonical `value` as it would come back from protobuf, which cannot distinguish an empty list
 * from an absent one.
 */
export function withoutEmptyLists(value: JsonMap, type: string): JsonMap {
  return new Walk({ keepsEmptyLists: false, keepsLargeIntegers: true }).root(
    structNamed(type),
    value,
  ) as JsonMap;
}

/** The location of a value that does not match its schema. */
export interface SchemaMismatch {
  readonly path: readonly (string | number)[];
  /** True for an unknown field, false for a value of the wrong type. */
  readonly isUnknownField: boolean;
}

/** Returns the first value of a wrong type or, if there is none, the first unknown field. */
export function findSchemaMismatch(value: unknown, type: string): SchemaMismatch | undefined {
  const walk = new Walk();
  walk.root(structNamed(type), value);
  const path = (walk.problemPath ?? walk.unknownPath)?.map((step) =>
    typeof step === 'string' && step.startsWith('\0') ? step.slice(1) : step,
  );
  return path && { path, isUnknownField: walk.problemPath === undefined };
}

const int32Max = 2 ** 31 - 1;
/** Components compute with the typed fields of built-in kinds, so these must be exact as numbers. */
const limitedInt64 = 'int64: drydock does not support values beyond 2^53 in this field';

/** Fast path for non-empty strings, which most values are. */
function isPlainText(type: FieldType, value: unknown): boolean {
  return typeof value === 'string' && value !== '' && type.kind === 'scalar' && type.scalar === 'string';
}

class Walk {
  readonly unknownFields = new BoundedErrorList();
  /** The first error. */
  problem: string | undefined;
  problemPath: readonly (string | number)[] | undefined;
  /** The path of the first unknown field. */
  unknownPath: readonly (string | number)[] | undefined;

  readonly #keepsEmptyLists: boolean;
  readonly #keepsLargeIntegers: boolean;
  #root: unknown;

  /**
   * The current path: field names, list indexes, and map keys prefixed with NUL. It is formatted only when
   * needed.
   */
  readonly #path: (string | number)[] = [];

  constructor({ keepsEmptyLists = true, keepsLargeIntegers = false } = {}) {
    this.#keepsLargeIntegers = keepsLargeIntegers;
    this.#keepsEmptyLists = keepsEmptyLists;
  }

  root(struct: Struct, value: unknown, known?: JsonMap): unknown {
    this.#root = value;
    if (isMap(value)) return this.#struct(struct, value, known);
    if (value === null || value === undefined) return this.#struct(struct, emptyMap);
    return this.#fail(value, 'struct', goTypeName(struct.name));
  }

  /** Walks in document order, which determines the first error and the order of unknown fields. */
  #struct(struct: Struct, source: JsonMap, known?: unknown): unknown {
    const like = isMap(known) ? known : emptyMap;
    // eslint-disable-next-line unicorn/no-new-array -- one that grows is copied several times
    const slots = new Array<unknown>(struct.fields.length);
    let isSame = true;
    let last = -1;
    let always = 0;
    // In a for-in loop, V8 reads each value without a key lookup.
    for (const key in source) {
      const field = struct.byName.get(key);
      if (field === undefined) {
        this.#unknown(key);
        isSame = false;
        continue;
      }
      const item = source[key];
      let value: unknown;
      if (item === null || item === undefined) {
        value = field.always ? absentValue(field) : undefined;
        // A property whose value is undefined must be dropped, because it would still be counted as a key.
        if (item === undefined) isSame = false;
      } else if (isPlainText(field.type, item) || (like !== emptyMap && item === like[key])) {
        value = item;
      } else {
        this.#path.push(key);
        value = this.#value(field.type, item, struct.name, like[key]);
        this.#path.pop();
        if (!field.always && isOmitted(field, value) && !this.#isKeptForValidation(key, value))
          value = undefined;
        else if (!this.#keepsEmptyLists && field.type.kind === 'list' && listOf(value).length === 0)
          value = absentValue(field);
      }
      slots[field.index] = value;
      if (value !== item || field.index <= last) isSame = false;
      last = field.index;
      if (field.always) always++;
    }
    return isSame && always === struct.alwaysCount ? source : fromSlots(struct, slots);
  }

  #isKeptForValidation(key: string, empty: unknown): boolean {
    return (
      this.#keepsEmptyLists && Array.isArray(empty) && isInvalidEmptyList(this.#root, [...this.#path, key])
    );
  }

  #unknown(key: string): void {
    this.#path.push(key);
    if (!this.unknownFields.isFull) this.unknownFields.add(this.#pathText());
    this.unknownPath ??= [...this.#path];
    this.#path.pop();
  }

  #value(type: FieldType, value: unknown, owner: string, known?: unknown): unknown {
    switch (type.kind) {
      case 'scalar':
        return this.#scalar(type, value, owner);
      case 'struct':
        return isMap(value)
          ? this.#struct(type.struct, value, known)
          : this.#fail(value, owner, goTypeName(type.name));
      case 'list':
        return this.#list(type, value, owner, known);
      case 'map':
        return this.#map(type, value, owner, known);
      case 'variant':
        return this.#variant(type, value);
    }
  }

  #list(type: ListType, value: unknown, owner: string, known?: unknown): unknown {
    if (!Array.isArray(value)) return this.#fail(value, owner, goType(type));
    const like: readonly unknown[] = Array.isArray(known) ? known : emptyList;
    let result: unknown[] | undefined;
    for (let index = 0; index < value.length; index++) {
      const item: unknown = value[index];
      const element = this.#element(type.element, item, index, owner, like[index]);
      if (element !== item) result ??= value.slice(0, index);
      result?.push(element);
    }
    return result ?? value;
  }

  /** Go serializes maps with sorted keys. */
  #map(type: MapType, value: unknown, owner: string, known?: unknown): unknown {
    if (!isMap(value)) return this.#fail(value, owner, goType(type));
    const like = isMap(known) ? known : emptyMap;
    const keys = Object.keys(value);
    let isSame = isSortedMap(keys);
    if (!isSame) sortStrings(keys);
    const elements: unknown[] = [];
    for (const key of keys) {
      const element = this.#element(type.element, value[key], `\0${key}`, owner, like[key]);
      if (element !== value[key]) isSame = false;
      elements.push(element);
    }
    if (isSame) return value;
    const result: Record<string, unknown> = {};
    for (const [index, key] of keys.entries()) setOwn(result, key, elements[index]);
    return result;
  }

  #variant(type: VariantType, value: unknown): unknown {
    if (isMap(value)) return this.#struct(type.object.struct, value);
    if (type.form === 'object|bool') {
      return typeof value === 'boolean' ? value : this.#report('boolean or JSON schema expected');
    }
    // Go's decoder ignores values of any other type here.
    if (!Array.isArray(value)) return null;
    const element: FieldType =
      type.form === 'object|array' ? type.object : { kind: 'scalar', scalar: 'string' };
    return this.#list({ kind: 'list', element, listMapKeys: [] }, value, type.name);
  }

  #scalar(type: ScalarType, value: unknown, owner: string): unknown {
    switch (type.scalar) {
      case 'string':
        return typeof value === 'string' ? value : this.#fail(value, owner, goType(type));
      case 'bool':
        return typeof value === 'boolean' ? value : this.#fail(value, owner, goType(type));
      case 'int32':
        return isInt32(value) ? value : this.#fail(value, owner, goType(type));
      case 'int64':
        if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
        if (this.#keepsLargeIntegers && (typeof value === 'bigint' || Number.isInteger(value))) return value;
        return this.#fail(value, owner, typeof value === 'bigint' ? limitedInt64 : goType(type));
      case 'float64':
        return isJsonNumber(value) ? Number(value) : this.#fail(value, owner, goType(type));
      case 'bytes': {
        if (typeof value !== 'string') return this.#fail(value, owner, '[]uint8');
        const bytes = canonicalBase64(value);
        return bytes.ok ? bytes.value : this.#report(bytes.error);
      }
      case 'Quantity': {
        const text = isJsonNumber(value) ? String(value) : value;
        if (typeof text !== 'string') return this.#report(quantityShapeMessage);
        // `withoutEmptyLists` must keep a stored quantity that is too long for a request.
        if (!this.#keepsEmptyLists) return canonicalQuantityText(text) ?? text;
        return canonicalQuantityText(text) ?? this.#report(quantityProblem(text));
      }
      case 'IntOrString':
        return typeof value === 'string' || isInt32(value) ? value : this.#fail(value, owner, 'int32');
      case 'Time':
        return this.#time(value, owner, canonicalTime);
      case 'MicroTime':
        return this.#time(value, owner, canonicalMicroTime);
      case 'raw':
      case 'FieldsV1':
      case 'any':
        return value;
    }
  }

  #time(value: unknown, owner: string, canonical: (text: string) => Result<string | null, string>): unknown {
    if (typeof value !== 'string') return this.#fail(value, owner, 'string');
    const time = canonical(value);
    return time.ok ? time.value : this.#report(time.error);
  }

  #fail(value: unknown, owner: string, expected: string): undefined {
    const what = Array.isArray(value)
      ? 'array'
      : isMap(value)
        ? 'object'
        : typeof value === 'boolean'
          ? 'bool'
          : isJsonNumber(value)
            ? describeNumber(value)
            : typeof value;
    const fields = this.#path.filter((step) => typeof step === 'string' && !step.startsWith('\0'));
    const target = fields.length === 0 ? 'value' : `struct field ${shortName(owner)}.${fields.join('.')}`;
    return this.#report(`json: cannot unmarshal ${what} into Go ${target} of type ${expected}`);
  }

  #element(type: FieldType, item: unknown, step: string | number, owner: string, known: unknown): unknown {
    // kube-apiserver returns null bytes from its store as empty bytes.
    if (item === null) return type.kind === 'scalar' && type.scalar === 'bytes' ? '' : zeroOf(type);
    if (item === known && item !== undefined) return item;
    this.#path.push(step);
    const result = this.#value(type, item, owner, known);
    this.#path.pop();
    return result;
  }

  /** Formats the current path, for example as `spec.containers[0].name` or `data.key`. */
  #pathText(): string {
    let text = '';
    for (const step of this.#path) {
      if (typeof step === 'number') text += `[${step}]`;
      else text += `${text === '' ? '' : '.'}${step.startsWith('\0') ? step.slice(1) : step}`;
    }
    return text;
  }

  #report(problem: string): undefined {
    this.problem ??= problem;
    this.problemPath ??= [...this.#path];
    return undefined;
  }
}

const emptyMap: JsonMap = {};
const emptyList: readonly unknown[] = [];

function isInt32(value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value <= int32Max && value >= -int32Max - 1;
}

/** Go's error includes the text of a number that is fractional or out of range. */
function describeNumber(value: number | bigint): string {
  return Number.isSafeInteger(value) && Math.abs(Number(value)) <= int32Max ? 'number' : `number ${value}`;
}

function goType(type: FieldType): string {
  if (type.kind !== 'struct' && type.kind !== 'variant' && type.name !== undefined) {
    return goTypeName(type.name);
  }
  switch (type.kind) {
    case 'list':
      return `[]${goType(type.element)}`;
    case 'map':
      return `map[${type.keyName === undefined ? 'string' : goTypeName(type.keyName)}]${goType(type.element)}`;
    case 'struct':
    case 'variant':
      return goTypeName(type.name);
    case 'scalar':
      return goScalars[type.scalar] ?? type.scalar;
  }
}

const goScalars: Readonly<Partial<Record<ScalarType['scalar'], string>>> = {
  bytes: '[]uint8',
  Quantity: 'resource.Quantity',
  IntOrString: 'intstr.IntOrString',
  Time: 'v1.Time',
  MicroTime: 'v1.MicroTime',
  FieldsV1: 'v1.FieldsV1',
  raw: 'runtime.RawExtension',
  any: 'interface {}',
};

/** Strips the group: `apps/v1.DeploymentSpec` becomes `v1.DeploymentSpec`. */
function goTypeName(name: string): string {
  return name.slice(name.indexOf('/') + 1);
}

function shortName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}
