import { isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import type { FieldType, ListType, Struct } from '../schema/schema.ts';
import { publishedDefault } from '../schema/zero.ts';

/**
 * How a value is owned: as a whole (leaf), by key (map) or by item (list). Without a schema, the shape is
 * deduced from the value: maps are owned by key, and everything else as a whole.
 */
export type Shape =
  | { readonly kind: 'leaf' }
  | { readonly kind: 'map'; child(key: string): FieldType | undefined; isField(key: string): boolean }
  | { readonly kind: 'list'; readonly element: FieldType; step(item: unknown): string | undefined };

const leaf: Shape = { kind: 'leaf' };

/** Shapes are cached, because there are few types and every write walks them. */
const known = new WeakMap<FieldType | Struct, Shape>();

/** Returns the shape of a value of `type`, which is undefined if the value has no schema. */
export function shapeOf(type: FieldType | undefined, value: unknown): Shape {
  if (type === undefined || (type.kind === 'scalar' && type.scalar === 'any'))
    return isMap(value) ? anyMap : leaf;
  if (type.kind === 'scalar' || value instanceof DuplicateItems) return leaf;
  if (type.kind === 'variant') return isMap(value) ? structShape(type.object.struct) : leaf;
  let shape = known.get(type);
  if (shape === undefined) known.set(type, (shape = shapeOfType(type)));
  return shape;
}

function shapeOfType(type: Exclude<FieldType, { kind: 'scalar' | 'variant' }>): Shape {
  switch (type.kind) {
    case 'struct':
      if (type.structType === 'atomic') return leaf;
      return type.structType === 'granular' ? granular(type.struct) : structShape(type.struct);
    case 'map':
      return type.mapType === 'atomic'
        ? leaf
        : { kind: 'map', child: () => type.element, isField: () => false };
    case 'list':
      if (type.listType !== 'set' && type.listType !== 'map') return leaf;
      return { kind: 'list', element: type.element, step: itemStepFunction(type) };
  }
}

/** Returns the shape of a struct. */
export function structShape(struct: Struct): Shape {
  let shape = known.get(struct);
  if (shape === undefined) {
    known.set(struct, (shape = struct.structType === 'atomic' ? leaf : granular(struct)));
  }
  return shape;
}

function granular(struct: Struct): Shape {
  return {
    kind: 'map',
    child: (key) => struct.byName.get(key)?.type,
    isField: (key) => struct.byName.has(key),
  };
}

const anyMap: Shape = { kind: 'map', child: () => undefined, isField: () => false };

/**
 * Returns a function that computes the path step of an item in a list of type set or map. Keys are sorted,
 * and an omitted key takes its default.
 */
function itemStepFunction(type: ListType): (item: unknown) => string | undefined {
  if (type.listType === 'set') return (item) => `v:${stringifyJson(item)}`;
  const keys = type.listMapKeys
    .toSorted()
    .map((name) => ({ name, text: `${JSON.stringify(name)}:`, otherwise: defaultKey(type, name) }));
  return (item) => {
    if (!isMap(item)) return undefined;
    let text = '';
    for (const { name, text: before, otherwise: fallback } of keys) {
      const value = item[name] === undefined ? fallback : item[name];
      if (value !== undefined) text += `${text === '' ? '' : ','}${before}${stringifyJson(value)}`;
    }
    return text === '' ? undefined : `k:{${text}}`;
  };
}

/** Returns the value of a list map key for an item that omits it. */
export function defaultKey({ element }: ListType, name: string): unknown {
  const field = element.kind === 'struct' ? element.struct.byName.get(name) : undefined;
  return field && publishedDefault(field);
}

/**
 * List items that have the same path step, which updates can produce. They are owned together as one value.
 */
export class DuplicateItems {
  readonly items: unknown[];

  constructor(items: unknown[]) {
    this.items = items;
  }
}

/** Maps path steps to list items, in order. Items that share a step are grouped as `DuplicateItems`. */
export function itemsByStep(
  shape: Extract<Shape, { kind: 'list' }>,
  value: unknown,
): ReadonlyMap<string, unknown> {
  const result = new Map<string, unknown>();
  if (!Array.isArray(value)) return result;
  for (const item of value as readonly unknown[]) {
    const step = shape.step(item);
    if (step === undefined) continue;
    const first = result.get(step);
    if (first instanceof DuplicateItems) first.items.push(item);
    else result.set(step, first === undefined ? item : new DuplicateItems([first, item]));
  }
  return result;
}

export function isEmptyValue(value: unknown): boolean {
  if (value === undefined || value === null) return true;
  if (typeof value !== 'object') return false;
  if (Array.isArray(value)) return value.length === 0;
  for (const _ in value) return false;
  return true;
}

/** Returns an own property of a map, ignoring inherited ones. */
export function at(map: JsonMap, key: string): unknown {
  return Object.hasOwn(map, key) ? map[key] : undefined;
}
