import { memoized } from '../../base/memo.ts';
import { sortTexts } from '../../base/order.ts';
import { equalJson, isMap } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import type { FieldSet } from './field-set.ts';
import { at, isEmptyValue, itemsByStep, shapeOf, structShape } from './shape.ts';
import type { Shape } from './shape.ts';

/**
 * FieldsV1 of all that a new object says and an empty one does not; undefined when that is nothing. The same as comparing the two
 * (comparison.ts), but written down at once: servers make more objects than they change in any other way.
 */
export function fieldsOfNew(
  object: JsonMap,
  empty: JsonMap,
  struct: Struct,
  whole: FieldSet,
  single: FieldSet,
): JsonMap | undefined {
  return fieldsBelow(structShape(struct), object, empty, whole, single, false);
}

/** Left out are the members of `whole` with all that is below them, and those of `single` by themselves. */
function fieldsBelow(
  shape: Shape,
  value: unknown,
  empty: unknown,
  whole: FieldSet | undefined,
  single: FieldSet | undefined,
  isMember: boolean,
): JsonMap | undefined {
  let result: Record<string, unknown> | undefined;
  if (shape.kind === 'map' && isMap(value)) {
    for (const key of sortTexts(Object.keys(value))) {
      const step = stepOf(key);
      const before = isMap(empty) ? at(empty, key) : undefined;
      const fields = fieldsAt(shape.child(key), value[key], before, step, whole, single);
      if (fields !== undefined) (result ??= isMember ? { '.': leaf } : {})[step] = fields;
    }
  } else if (shape.kind === 'list') {
    const items = itemsByStep(shape, value);
    for (const step of sortTexts([...items.keys()])) {
      const fields = fieldsAt(shape.element, items.get(step), undefined, step, whole, single);
      if (fields !== undefined) (result ??= isMember ? { '.': leaf } : {})[step] = fields;
    }
  }
  return result ?? (isMember ? leaf : undefined);
}

/** A new text would be hashed and interned each time that it becomes a key. */
const stepOf = memoized({ lengthMax: 64 }, (name) => `f:${name}`);

const leaf: JsonMap = {};

function fieldsAt(
  type: FieldType | undefined,
  value: unknown,
  empty: unknown,
  step: string,
  whole: FieldSet | undefined,
  single: FieldSet | undefined,
): JsonMap | undefined {
  if (value === undefined || value === empty || whole?.members.has(step) === true) return undefined;
  const isOwned = single?.members.has(step) !== true;
  const shape = shapeOf(type, value);
  if (shape.kind === 'leaf' || (isEmptyValue(value) && isEmptyValue(empty)))
    return isOwned && (empty === undefined || !equalJson(empty, value)) ? leaf : undefined;
  const isMember = isOwned && empty === undefined;
  return fieldsBelow(shape, value, empty, whole?.children.get(step), single?.children.get(step), isMember);
}
