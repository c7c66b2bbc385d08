import { BoundedErrorList } from '../validation/bounded-error-list.ts';
import { fieldErrorText } from '../validation/field-error.ts';
import { copyMap, isMap, mapOf, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { canonicalize } from './canonical.ts';
import type { FieldType, Scalar, Struct } from './schema.ts';

/**
 * A custom object without the fields that its schema does not define. Values of a wrong type are kept so that
 * validation can report them, but all of their fields are pruned. Unchanged values are not copied.
 */
export interface Pruned {
  readonly value: JsonMap;
  /** The paths of the pruned fields in document order, such as `spec.foo` or `spec.list[0].bar`. */
  readonly unknownFields: readonly string[];
  /** The paths of the fields pruned from the metadata of embedded resources. */
  readonly unknownMetadata: readonly string[];
  /** The error for the first embedded resource that cannot be decoded. */
  readonly problem: string | undefined;
}

interface Findings {
  readonly unknownFields: BoundedErrorList;
  readonly unknownMetadata: BoundedErrorList;
  problem?: string;
}

export function prune(object: JsonMap, struct: Struct): Pruned {
  const found: Findings = { unknownFields: new BoundedErrorList(), unknownMetadata: new BoundedErrorList() };
  const value = pruneStruct(object, struct, '', found);
  const { unknownFields, unknownMetadata, problem } = found;
  return { value, unknownFields: unknownFields.list, unknownMetadata: unknownMetadata.list, problem };
}

function pruneStruct(object: JsonMap, struct: Struct, path: string, found: Findings): JsonMap {
  if (struct.keepsUnknown && struct.fields.length === 0) return object;
  let result: Record<string, unknown> | undefined;
  for (const key of Object.keys(object)) {
    const here = path === '' ? key : `${path}.${key}`;
    const field = struct.byName.get(key);
    if (field !== undefined) {
      const kept = pruneValue(object[key], field.type, here, found);
      if (kept !== object[key]) setOwn((result ??= copyMap(object)), key, kept);
    } else if (!struct.keepsUnknown) {
      found.unknownFields.add(here);
      delete (result ??= copyMap(object))[key];
    }
  }
  return result ?? object;
}

/**
 * Prunes an embedded resource and canonicalizes its metadata. Undecodable metadata fields are dropped,
 * because the object may have been stored before the schema declared it embedded.
 */
function pruneEmbedded(object: JsonMap, struct: Struct, path: string, found: Findings): JsonMap {
  const reject = (name: string, detail: string): void => {
    found.problem ??= fieldErrorText({
      type: 'Invalid',
      field: `${path}.${name}`,
      value: object[name],
      detail,
    });
  };
  for (const name of ['apiVersion', 'kind'])
    if (typeof (object[name] ?? '') !== 'string') reject(name, 'must be a string');
  const { metadata, ...rest } = object;
  const pruned = pruneStruct(rest, struct, path, found);
  if (metadata === undefined) return pruned;
  const meta = canonicalize(metadata, objectMeta);
  if (meta.ok) {
    for (const name of meta.value.unknownFields) found.unknownMetadata.add(`${path}.metadata.${name}`);
    return { ...pruned, metadata: meta.value.value };
  }
  reject('metadata', meta.error);
  const readable = Object.entries(mapOf(metadata)).filter(
    ([name, value]) => canonicalize({ [name]: value }, objectMeta).ok,
  );
  return { ...pruned, metadata: Object.fromEntries(readable) };
}

const objectMeta = 'meta/v1.ObjectMeta';

function pruneValue(value: unknown, type: FieldType, path: string, found: Findings): unknown {
  switch (type.kind) {
    case 'scalar':
      return freeForms.has(type.scalar) ? value : withoutFields(value, path, found);
    case 'struct':
      if (!isMap(value)) return type.struct.keepsUnknown ? value : withoutFields(value, path, found);
      return (type.struct.embedded ? pruneEmbedded : pruneStruct)(value, type.struct, path, found);
    case 'variant':
      return isMap(value) ? pruneStruct(value, type.object.struct, path, found) : value;
    case 'list': {
      if (!Array.isArray(value)) return withoutFields(value, path, found);
      const list = value.map((item: unknown, index) =>
        pruneValue(item, type.element, `${path}[${index}]`, found),
      );
      return list.some((item, index) => item !== value[index]) ? list : value;
    }
    case 'map': {
      if (!isMap(value)) return withoutFields(value, path, found);
      let result: Record<string, unknown> | undefined;
      for (const key of Object.keys(value)) {
        const item = value[key];
        const kept = pruneValue(item, type.element, `${path}.${key}`, found);
        if (kept !== item) setOwn((result ??= copyMap(value)), key, kept);
      }
      return result ?? value;
    }
  }
}

const freeForms: ReadonlySet<Scalar> = new Set(['any', 'FieldsV1']);

function withoutFields(value: unknown, path: string, found: Findings): unknown {
  if (Array.isArray(value))
    return value.map((item: unknown, index) => withoutFields(item, `${path}[${index}]`, found));
  if (!isMap(value)) return value;
  for (const key of Object.keys(value)) found.unknownFields.add(`${path}.${key}`);
  return {};
}
