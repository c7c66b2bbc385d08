import { memoized } from '../../base/memo.ts';
import { sortStrings } from '../../base/order.ts';
import { equalJson, isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import type { FieldSet } from './field-set.ts';
import { at, isEmptyValue, itemsByStep, shapeOf, structShape } from './shape.ts';
import type { Shape } from './shape.ts';

/**
 * Returns the FieldsV1 for the fields in which a new object differs from an empty one, or undefined if there
 * are none. It is equivalent to a comparison (comparison.ts), but builds the result directly, because creates
 * are the most frequent write.
 */
export function fieldsOfNew(
  object: JsonMap,
  empty: JsonMap,
  struct: Struct,
  subtrees: FieldSet,
  exactPaths: FieldSet,
): JsonMap | undefined {
  return fieldsBelow(structShape(struct), object, empty, subtrees, exactPaths, false);
}

/** Omits the members of `subtrees` with their descendants, and those of `exactPaths` without theirs. */
function fieldsBelow(
  shape: Shape,
  value: unknown,
  empty: unknown,
  subtrees: FieldSet | undefined,
  exactPaths: FieldSet | undefined,
  isMember: boolean,
): JsonMap | undefined {
  let result: Record<string, unknown> | undefined;
  if (shape.kind === 'map' && isMap(value)) {
    for (const key of sortStrings(Object.keys(value))) {
      const step = stepOf(key);
      const before = isMap(empty) ? at(empty, key) : undefined;
      const fields = fieldsAt(shape.child(key), value[key], before, step, subtrees, exactPaths);
      if (fields !== undefined) (result ??= isMember ? { '.': leaf } : {})[step] = fields;
    }
  } else if (shape.kind === 'list') {
    const items = itemsByStep(shape, value);
    for (const step of sortStrings([...items.keys()])) {
      const fields = fieldsAt(shape.element, items.get(step), undefined, step, subtrees, exactPaths);
      if (fields !== undefined) (result ??= isMember ? { '.': leaf } : {})[step] = fields;
    }
  }
  return result ?? (isMember ? leaf : undefined);
}

/** Cached, because a new string is hashed and interned every time it is used as a key. */
const stepOf = memoized({ lengthMax: 64 }, (name) => `f:${name}`);

const leaf: JsonMap = {};

function fieldsAt(
  type: FieldType | undefined,
  value: unknown,
  empty: unknown,
  step: string,
  subtrees: FieldSet | undefined,
  exactPaths: FieldSet | undefined,
): JsonMap | undefined {
  if (value === undefined || value === empty || subtrees?.members.has(step) === true) return undefined;
  const isOwned = exactPaths?.members.has(step) !== true;
  const shape = shapeOf(type, value);
  if (shape.kind === 'leaf' || (isEmptyValue(value) && isEmptyValue(empty)))
    return isOwned && (empty === undefined || !equalJson(empty, value)) ? leaf : undefined;
  const isMember = isOwned && empty === undefined;
  return fieldsBelow(
    shape,
    value,
    empty,
    subtrees?.children.get(step),
    exactPaths?.children.get(step),
    isMember,
  );
}
