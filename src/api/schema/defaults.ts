import { isMap, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { roundToMilli } from '../formats/quantity.ts';
import { reachableFrom } from './library.ts';
import type { Field, FieldType, Struct } from './schema.ts';
import { isOmitted } from './zero.ts';

/**
 * Applies the defaults that the schema declares to `object` and every nested object that is present. Values
 * of a wrong type are left unchanged. It is idempotent and copies only what changes. `complete` is an already
 * defaulted object of the same type; parts that `object` shares with it are skipped.
 */
export function withDefaults(object: JsonMap, struct: Struct, complete?: unknown): JsonMap {
  const like = isMap(complete) ? complete : undefined;
  let changed: unknown[] | undefined;
  for (const field of fieldsToVisit(struct)) {
    const value = object[field.name];
    if (like !== undefined && value === like[field.name]) continue;
    const next = isAbsent(field, value)
      ? defaultOf(field, value)
      : defaulted(field.type, value, like?.[field.name]);
    if (next !== value) (changed ??= [])[field.index] = next;
  }
  return changed === undefined ? object : inOrder(object, struct, changed);
}

function isAbsent(field: Field, value: unknown): boolean {
  return value === undefined || (value === null && !field.nullable);
}

/** For a non-pointer Go field, a default that equals the zero value has no effect. */
function defaultOf(field: Field, value: unknown): unknown {
  if (field.default === undefined) return value;
  if (!field.always && isOmitted(field, field.default)) return value;
  // The default value can itself have fields with defaults.
  return defaulted(field.type, field.default);
}

function defaulted(type: FieldType, value: unknown, complete?: unknown): unknown {
  switch (type.kind) {
    case 'struct':
      return isMap(value) ? withDefaults(value, type.struct, complete) : value;
    case 'variant':
      return isMap(value) ? withDefaults(value, type.object.struct) : value;
    case 'list': {
      if (!Array.isArray(value) || !canContainDefaults(type.element)) return value;
      const like: readonly unknown[] = Array.isArray(complete) ? complete : [];
      const list = value.map((item: unknown, index) =>
        item === like[index] ? item : defaulted(type.element, item, like[index]),
      );
      return list.some((item, index) => item !== value[index]) ? list : value;
    }
    case 'map': {
      if (!isMap(value) || !canContainDefaults(type)) return value;
      let result: Record<string, unknown> | undefined;
      for (const key of Object.keys(value)) {
        const item = value[key];
        const next =
          isResourceList(type) && typeof item === 'string'
            ? roundToMilli(item)
            : defaulted(type.element, item);
        if (next !== item) setOwn((result ??= { ...value }), key, next);
      }
      return result ?? value;
    }
    case 'scalar':
      return value;
  }
}

/**
 * Rebuilds an object with its fields in struct order, followed by unknown fields. `slots` holds the new
 * values by field index, and is filled in with the remaining ones.
 */
function inOrder(object: JsonMap, struct: Struct, slots: unknown[]): JsonMap {
  const unknown: string[] = [];
  for (const key in object) {
    const index = struct.byName.get(key)?.index;
    if (index === undefined) unknown.push(key);
    else if (slots[index] === undefined) slots[index] = object[key];
  }
  const result: Record<string, unknown> = {};
  for (let index = 0; index < slots.length; index++)
    if (slots[index] !== undefined) setOwn(result, struct.fields[index]!.name, slots[index]);
  for (const key of unknown) setOwn(result, key, object[key]);
  return result;
}

/** The quantities in every ResourceList are rounded (core's `SetDefaults_ResourceList`). */
function isResourceList(type: FieldType): boolean {
  return type.kind === 'map' && type.name === 'v1.ResourceList';
}

const visited = new WeakMap<Struct, readonly Field[]>();

/** Returns the fields that have a default or can contain one. */
function fieldsToVisit(struct: Struct): readonly Field[] {
  let fields = visited.get(struct);
  if (fields === undefined) {
    fields = struct.fields.filter((field) => field.default !== undefined || canContainDefaults(field.type));
    visited.set(struct, fields);
  }
  return fields;
}

const known = new WeakMap<Struct, boolean>();

/** Reports whether a struct has a default at any depth. Most types have none and are not walked. */
function reachesDefault(struct: Struct): boolean {
  let reaches = known.get(struct);
  if (reaches === undefined) {
    reaches = reachableFrom([struct]).some((one) =>
      one.fields.some((field) => field.default !== undefined || isResourceList(field.type)),
    );
    known.set(struct, reaches);
  }
  return reaches;
}

function canContainDefaults(type: FieldType): boolean {
  switch (type.kind) {
    case 'struct':
      return reachesDefault(type.struct);
    case 'variant':
      return reachesDefault(type.object.struct);
    case 'list':
    case 'map':
      return isResourceList(type) || canContainDefaults(type.element);
    case 'scalar':
      return false;
  }
}
