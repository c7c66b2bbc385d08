import { decodeBase64 } from '../../base/base64.ts';
import { isMap, setOwn, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { exactNumber, isJsonNumber } from '../formats/large-integers.ts';
import { parseSchemaDuration } from '../formats/schema-duration.ts';
import { escapeName, unescapeName } from './declarations.ts';
import { spend, spendOn } from './effort.ts';
import type { Declaration } from './environment.ts';
import { EvaluationError } from './failure.ts';
import { parseTimestamp } from './library/time.ts';
import {
  Duration,
  equalValues,
  isNumber,
  List,
  Mapping,
  Optional,
  PlainList,
  Timestamp,
  TypeValue,
  Uint,
} from './values.ts';
import type { Value } from './values.ts';
import { convertedText } from './library/conversions.ts';

/**
 * Wraps JSON as a CEL value of the declared type, converting nested values lazily. Without a declaration,
 * types follow from the JSON.
 */
export function valueOfJson(json: unknown, declaration?: Declaration): Value {
  if (json === null || json === undefined) return null;
  if (Array.isArray(json)) {
    const list = new JsonList(json, declaration);
    const isUnordered = declaration?.listType === 'set' || declaration?.listType === 'map';
    return isUnordered ? new UnorderedList(list, declaration) : list;
  }
  if (isMap(json))
    return declaration?.fields === undefined
      ? new JsonMapping(json, declaration)
      : new JsonObject(json, declaration);
  if (typeof json === 'string') return valueOfText(json, declaration);
  if (!isJsonNumber(json)) return json as boolean;
  if (declaration?.type.kind === 'double') return Number(json);
  return Number.isInteger(json) ? BigInt(json) : json;
}

function valueOfText(text: string, declaration: Declaration | undefined): Value {
  if (declaration === undefined || declaration.type.kind === 'string') return text;
  spendOn(text);
  switch (declaration.type.kind) {
    case 'bytes':
      return decodeBase64(text) ?? unreadable(text, 'bytes');
    case 'duration':
      return parseSchemaDuration(text) ?? unreadable(text, 'duration');
    case 'timestamp':
      return parseTimestamp(text.length === 10 ? `${text}T00:00:00Z` : text) ?? unreadable(text, 'timestamp');
    default:
      return text;
  }
}

function unreadable(text: string, type: string): never {
  throw new EvaluationError(`invalid ${type}: ${JSON.stringify(text)}`);
}

/** The effort of indexing one element of an unordered list. */
const indexEffort = 5;

class JsonList extends List {
  readonly #json: readonly unknown[];
  readonly #declaration: Declaration | undefined;
  constructor(json: readonly unknown[], declaration: Declaration | undefined) {
    super();
    this.#json = json;
    this.#declaration = declaration;
  }
  get length(): number {
    return this.#json.length;
  }
  at(index: number): Value {
    return valueOfJson(this.#json[index], this.#declaration?.element);
  }
}

/**
 * A list of type `set` or `map`, which ignores order. For `map`, `+` replaces elements that have the same
 * keys.
 */
class UnorderedList extends List {
  readonly #items: List;
  readonly #declaration: Declaration;
  constructor(items: List, declaration: Declaration) {
    super();
    this.#items = items;
    this.#declaration = declaration;
  }
  get length(): number {
    return this.#items.length;
  }
  at(index: number): Value {
    return this.#items.at(index);
  }

  override equals(other: List): boolean {
    if (this.length !== other.length) return false;
    const others = new Map<string, Value[]>();
    for (const one of other) this.#bucket(others, one).push(one);
    return [...this].every((item) => this.#bucket(others, item).some((one) => equalValues(item, one)));
  }

  override concat(other: List): List {
    const items = [...this];
    const positions = new Map<string, number[]>();
    for (const [position, one] of items.entries()) this.#bucket(positions, one).push(position);
    for (const item of other) {
      const bucket = this.#bucket(positions, item);
      const position = bucket.find((at) => this.#isSame(items[at]!, item));
      if (position === undefined) bucket.push(items.length);
      items[position ?? items.length] = item;
    }
    return new UnorderedList(new PlainList(items), this.#declaration);
  }

  /**
   * Returns the bucket of `index` for elements that can equal `item`. Hashing is needed because the cost
   * model assumes no linear search.
   */
  #bucket<T>(index: Map<string, T[]>, item: Value): T[] {
    const keys = this.#declaration.listMapKeys ?? [];
    const parts = item instanceof Mapping ? keys.map((key) => item.get(key) ?? null) : [item];
    const text = JSON.stringify(
      parts.map((part) => (isNumber(part) ? Number(part instanceof Uint ? part.value : part) : textOf(part))),
    );
    spend(indexEffort);
    spendOn(text);
    return index.getOrInsert(text, []);
  }

  #isSame(a: Value, b: Value): boolean {
    if (this.#declaration.listType === 'set') return equalValues(a, b);
    if (!(a instanceof Mapping) || !(b instanceof Mapping)) return false;
    return (this.#declaration.listMapKeys ?? []).every((key) =>
      equalValues(a.get(key) ?? null, b.get(key) ?? null),
    );
  }
}

class JsonMapping extends Mapping {
  readonly #json: JsonMap;
  readonly #declaration: Declaration | undefined;
  constructor(json: JsonMap, declaration: Declaration | undefined) {
    super();
    this.#json = json;
    this.#declaration = declaration;
  }
  get size(): number {
    return this.keys().length;
  }
  keys(): readonly string[] {
    const keys = Object.keys(this.#json);
    spend(keys.length);
    return keys;
  }
  get(key: Value): Value | undefined {
    spendOn(key);
    if (typeof key !== 'string' || !Object.hasOwn(this.#json, key)) return undefined;
    return valueOfJson(this.#json[key], this.#declaration?.element);
  }
}

/** An object with declared fields. Undeclared fields are hidden. */
class JsonObject extends Mapping {
  readonly #json: JsonMap;
  readonly #declaration: Declaration;
  constructor(json: JsonMap, declaration: Declaration) {
    super();
    this.#json = json;
    this.#declaration = declaration;
  }
  get size(): number {
    return [...this.keys()].length;
  }
  *keys(): Iterable<string> {
    spend(this.#declaration.fields!.size);
    for (const name of this.#declaration.fields!.keys()) {
      const property = unescapeName(name);
      // A reserved word has two names, so yield only the escaped one.
      if (this.#has(property) && escapeName(property) === name) yield name;
    }
  }
  get(key: Value): Value | undefined {
    const declaration = typeof key === 'string' ? this.#declaration.fields!.get(key) : undefined;
    if (declaration === undefined) return undefined;
    const property = unescapeName(key as string);
    return this.#has(property) ? valueOfJson(this.#json[property], declaration) : undefined;
  }
  #has(property: string): boolean {
    return Object.hasOwn(this.#json, property) && this.#json[property] !== null;
  }
  override get typeName(): string {
    const { type } = this.#declaration;
    return type.kind === 'object' ? type.name : 'map';
  }
}

/**
 * Converts a value to JSON. Timestamps and durations become strings.
 *
 * @throws EvaluationError if the value has no JSON form
 */
export function jsonOfValue(value: Value): unknown {
  spendOn(value);
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return value;
  if (isNumber(value)) return exactNumber(String(value instanceof Uint ? value.value : value));
  if (value instanceof List) return Array.from(value, jsonOfValue);
  if (value instanceof Mapping) {
    const json: Record<string, unknown> = {};
    for (const key of value.keys()) setOwn(json, convertedText(key), jsonOfValue(value.get(key)!));
    return json;
  }
  if (value instanceof Timestamp || value instanceof Duration) return convertedText(value);
  if (value instanceof Optional && value.value !== undefined) return jsonOfValue(value.value);
  const name = value instanceof TypeValue ? value.name : 'value';
  throw new EvaluationError(`${name} cannot be converted to JSON`);
}
