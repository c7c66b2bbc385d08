import { isMap, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { roundToMilli } from '../formats/quantity.ts';
import { reachableFrom } from './library.ts';
import type { Field, FieldType, Struct } from './schema.ts';
import { isLeftOut } from './zero.ts';

/**
 * `object` with the defaults that its schema declares, in every object that is there. Values that are not of their
 * type are left alone. Idempotent; what lacks nothing is not copied. `complete` is another object of the type that has its
 * defaults: what `object` shares with it is not looked at again.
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

/** Where Go has no pointer, a default that is the zero value changes nothing. */
function defaultOf(field: Field, value: unknown): unknown {
  if (field.default === undefined) return value;
  if (!field.always && isLeftOut(field, field.default)) return value;
  // The default itself may lack defaults of what it holds.
  return defaulted(field.type, field.default);
}

function defaulted(type: FieldType, value: unknown, complete?: unknown): unknown {
  switch (type.kind) {
    case 'struct':
      return isMap(value) ? withDefaults(value, type.struct, complete) : value;
    case 'variant':
      return isMap(value) ? withDefaults(value, type.object.struct) : value;
    case 'list': {
      if (!Array.isArray(value) || !leads(type.element)) return value;
      const like: readonly unknown[] = Array.isArray(complete) ? complete : [];
      const list = value.map((item: unknown, index) =>
        item === like[index] ? item : defaulted(type.element, item, like[index]),
      );
      return list.some((item, index) => item !== value[index]) ? list : value;
    }
    case 'map': {
      if (!isMap(value) || !leads(type)) return value;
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

/** Fields in the struct's order, then what the struct does not know. `slots` has the new values by index, and takes the others. */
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

/** Their amounts are rounded, wherever they are (core's `SetDefaults_ResourceList`). */
function isResourceList(type: FieldType): boolean {
  return type.kind === 'map' && type.name === 'v1.ResourceList';
}

const visited = new WeakMap<Struct, readonly Field[]>();

/** Those that have a default, or may hold something that has. */
function fieldsToVisit(struct: Struct): readonly Field[] {
  let fields = visited.get(struct);
  if (fields === undefined) {
    fields = struct.fields.filter((field) => field.default !== undefined || leads(field.type));
    visited.set(struct, fields);
  }
  return fields;
}

const known = new WeakMap<Struct, boolean>();

/** Most types have no default anywhere below: they are not walked. */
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

function leads(type: FieldType): boolean {
  switch (type.kind) {
    case 'struct':
      return reachesDefault(type.struct);
    case 'variant':
      return reachesDefault(type.object.struct);
    case 'list':
    case 'map':
      return isResourceList(type) || leads(type.element);
    case 'scalar':
      return false;
  }
}
