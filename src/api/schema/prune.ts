import { Complaints } from '../complaints.ts';
import { isMap, setOwn } from '../json.ts';
import type { JsonMap } from '../json.ts';
import type { FieldType, Scalar, Struct } from './schema.ts';

/**
 * A custom object without the fields that its schema does not have. Values of a wrong type stay, for validation to name
 * them, but none of their fields is known. What has nothing too much is not copied.
 */
export interface Pruned {
  readonly value: JsonMap;
  /** Paths of what was taken out, in the order of the document: `spec.foo`, `spec.list[0].bar`. */
  readonly unknownFields: readonly string[];
}

export function prune(object: JsonMap, struct: Struct): Pruned {
  const unknown = new Complaints();
  return { value: pruneStruct(object, struct, '', unknown), unknownFields: unknown.list };
}

function pruneStruct(object: JsonMap, struct: Struct, path: string, unknown: Complaints): JsonMap {
  const result: Record<string, unknown> = {};
  let isSame = true;
  for (const [key, value] of Object.entries(object)) {
    const here = path === '' ? key : `${path}.${key}`;
    const field = struct.byName.get(key);
    if (field === undefined && !struct.keepsUnknown) {
      unknown.add(here);
      isSame = false;
      continue;
    }
    const kept = field === undefined ? value : pruneValue(value, field.type, here, unknown);
    if (kept !== value) isSame = false;
    setOwn(result, key, kept);
  }
  return isSame ? object : result;
}

function pruneValue(value: unknown, type: FieldType, path: string, unknown: Complaints): unknown {
  switch (type.kind) {
    case 'scalar':
      return freeForms.has(type.scalar) ? value : withoutFields(value, path, unknown);
    case 'struct':
      if (isMap(value)) return pruneStruct(value, type.struct, path, unknown);
      return type.struct.keepsUnknown ? value : withoutFields(value, path, unknown);
    case 'variant':
      return isMap(value) ? pruneStruct(value, type.object.struct, path, unknown) : value;
    case 'list': {
      if (!Array.isArray(value)) return withoutFields(value, path, unknown);
      const list = value.map((item: unknown, index) =>
        pruneValue(item, type.element, `${path}[${index}]`, unknown),
      );
      return list.some((item, index) => item !== value[index]) ? list : value;
    }
    case 'map': {
      if (!isMap(value)) return withoutFields(value, path, unknown);
      const result: Record<string, unknown> = {};
      let isSame = true;
      for (const [key, item] of Object.entries(value)) {
        const kept = pruneValue(item, type.element, `${path}.${key}`, unknown);
        if (kept !== item) isSame = false;
        setOwn(result, key, kept);
      }
      return isSame ? value : result;
    }
  }
}

const freeForms: ReadonlySet<Scalar> = new Set(['any', 'FieldsV1']);

function withoutFields(value: unknown, path: string, unknown: Complaints): unknown {
  if (Array.isArray(value))
    return value.map((item: unknown, index) => withoutFields(item, `${path}[${index}]`, unknown));
  if (!isMap(value)) return value;
  for (const key of Object.keys(value)) unknown.add(`${path}.${key}`);
  return {};
}
