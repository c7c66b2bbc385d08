import { memoized } from '../../base/memo.ts';
import { equalJson, mapOf } from '../json.ts';
import type { JsonMap } from '../json.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import { isSorted } from '../schema/zero.ts';
import type { FieldSet } from './field-set.ts';
import { at, isEmptyValue, itemsByStep, shapeOf, structShape } from './shape.ts';
import type { Shape } from './shape.ts';

/** What is left out of a set. */
interface Exceptions {
  /** With all that is below. */
  readonly whole: FieldSet | undefined;
  /** Itself only. */
  readonly single: FieldSet | undefined;
}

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
  return fieldsBelow(structShape(struct), object, empty, { whole, single }, false);
}

function fieldsBelow(
  shape: Shape,
  value: unknown,
  empty: unknown,
  except: Exceptions,
  isMember: boolean,
): JsonMap | undefined {
  const result: Record<string, unknown> = {};
  let isFound = false;
  const add = (type: FieldType | undefined, item: unknown, before: unknown, step: string): void => {
    const fields = fieldsAt(type, item, before, step, except);
    if (fields === undefined) return;
    if (isMember && !isFound) result['.'] = leaf;
    result[step] = fields;
    isFound = true;
  };
  if (shape.kind === 'map') {
    const [now, before] = [mapOf(value), mapOf(empty)];
    const keys = Object.keys(now);
    if (!isSorted(keys)) keys.sort();
    for (const key of keys)
      add(shape.child(key), now[key], empty === undefined ? undefined : at(before, key), stepOf(key));
  } else if (shape.kind === 'list') {
    const items = itemsByStep(shape, value);
    const steps = [...items.keys()];
    if (!isSorted(steps)) steps.sort();
    for (const step of steps) add(shape.element, items.get(step), undefined, step);
  }
  return isFound ? result : isMember ? leaf : undefined;
}

/** A new text would be hashed and interned each time that it becomes a key. */
const stepOf = memoized({ lengthMax: 64 }, (name) => `f:${name}`);

const leaf: JsonMap = {};

function fieldsAt(
  type: FieldType | undefined,
  value: unknown,
  empty: unknown,
  step: string,
  { whole, single }: Exceptions,
): JsonMap | undefined {
  if (value === undefined || value === empty || whole?.members.has(step) === true) return undefined;
  const shape = shapeOf(type, value);
  const isLeaf = shape.kind === 'leaf' || (isEmptyValue(value) && isEmptyValue(empty));
  const isNew = empty === undefined || (isLeaf && !equalJson(empty, value));
  const isMember = isNew && single?.members.has(step) !== true;
  if (isLeaf) return isMember ? leaf : undefined;
  const except = { whole: whole?.children.get(step), single: single?.children.get(step) };
  return fieldsBelow(shape, value, empty, except, isMember);
}
