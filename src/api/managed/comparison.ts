import { equalJson, isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import { FieldSet } from './field-set.ts';
import { DuplicateItems, at, isEmptyValue, itemsByStep, shapeOf, structShape } from './shape.ts';
import type { Shape } from './shape.ts';

/** The differences between two objects, as field sets. */
export interface Comparison {
  /** The fields that were added or modified. */
  readonly changed: FieldSet;
  readonly removed: FieldSet;
}

/** Compares two objects. A subtree that was added or removed is included together with all of its fields. */
export function compareObjects(before: JsonMap, after: JsonMap, struct: Struct): Comparison {
  const found: Found = {};
  compareBelow(structShape(struct), before, after, found);
  return { changed: found.changed ?? noFields, removed: found.removed ?? noFields };
}

const noFields = new FieldSet();

/** The sets are allocated lazily, because two versions of an object are mostly equal. */
interface Found {
  changed?: FieldSet;
  removed?: FieldSet;
}

function compareStep(
  type: FieldType | undefined,
  before: unknown,
  after: unknown,
  step: string,
  found: Found,
): void {
  if (
    before !== undefined &&
    after !== undefined &&
    before instanceof DuplicateItems !== after instanceof DuplicateItems
  ) {
    // A single item and a group of duplicates are not compared: one is removed and the other is added.
    compareStep(type, before, undefined, step, found);
    compareStep(type, undefined, after, step, found);
    return;
  }
  const shape = shapeOf(type, after ?? before);
  if (
    isMap(before) !== isMap(after) &&
    (before ?? null) !== null &&
    shapeOf(type, before).kind !== shape.kind
  ) {
    // In an untyped field, a map can replace a leaf or vice versa. This changes the field and everything in
    // it.
    compareWithin(shape.kind === 'leaf' ? shapeOf(type, before) : shape, before, after, step, found);
    (found.changed ??= new FieldSet()).add(step);
    return;
  }
  // A value that is empty on both sides is compared as a leaf, because null, {} and absent differ.
  const isLeaf = shape.kind === 'leaf' || (isEmptyValue(before) && isEmptyValue(after));
  if (!isLeaf) compareWithin(shape, before, after, step, found);
  if (before === undefined) (found.changed ??= new FieldSet()).add(step);
  else if (after === undefined) (found.removed ??= new FieldSet()).add(step);
  else if (isLeaf && !equalJson(before, after)) (found.changed ??= new FieldSet()).add(step);
}

function compareWithin(shape: Shape, before: unknown, after: unknown, step: string, found: Found): void {
  const below: Found = {};
  compareBelow(shape, before, after, below);
  if (below.changed !== undefined) (found.changed ??= new FieldSet()).addBelow(step, below.changed);
  if (below.removed !== undefined) (found.removed ??= new FieldSet()).addBelow(step, below.removed);
}

function compareBelow(shape: Shape, before: unknown, after: unknown, found: Found): void {
  if (shape.kind === 'map') {
    const [from, to] = [mapOf(before), mapOf(after)];
    for (const key of Object.keys(to)) {
      const [old, now] = [at(from, key), to[key]];
      if (old !== now) compareStep(shape.child(key), old, now, `f:${key}`, found);
    }
    for (const key of Object.keys(from)) {
      if (from[key] !== undefined && at(to, key) === undefined) {
        compareStep(shape.child(key), from[key], undefined, `f:${key}`, found);
      }
    }
  } else if (shape.kind === 'list') {
    // Checking for equality is cheaper than computing the keys of the items.
    if (equalJson(before, after)) return;
    const from = itemsByStep(shape, before);
    const to = itemsByStep(shape, after);
    for (const [step, item] of to) {
      const old = from.get(step);
      if (old !== item) compareStep(shape.element, old, item, step, found);
    }
    for (const [step, item] of from) {
      if (!to.has(step)) compareStep(shape.element, item, undefined, step, found);
    }
  }
}

/** Returns every field that an applied object specifies. */
export function fieldSetOf(object: JsonMap, struct: Struct): FieldSet {
  return fieldsWithin(structShape(struct), object);
}

function fieldsWithin(shape: Shape, value: unknown): FieldSet {
  const set = new FieldSet();
  if (shape.kind === 'list') {
    for (const [step, item] of itemsByStep(shape, value)) collect(set, step, shape.element, item, true);
  } else if (shape.kind === 'map' && isMap(value)) {
    for (const key of Object.keys(value))
      collect(set, `f:${key}`, shape.child(key), value[key], !shape.isField(key));
  }
  return set;
}

/** A list item or map entry is always a member. A struct field is one only if it is a leaf, null or `{}`. */
function collect(
  set: FieldSet,
  step: string,
  type: FieldType | undefined,
  value: unknown,
  isItem: boolean,
): void {
  const shape = shapeOf(type, value);
  const below = shape.kind === 'leaf' ? noFields : fieldsWithin(shape, value);
  if (!below.isEmpty) set.addBelow(step, below);
  const isEmptyMap = value === null || (below.isEmpty && isMap(value) && isEmptyValue(value));
  if (isItem || shape.kind === 'leaf' || isEmptyMap) set.add(step);
}

/**
 * Adds every struct field that has descendants in the set, so that a struct is removed when it loses all of
 * its fields.
 */
export function withNamedFields(set: FieldSet, struct: Struct): FieldSet {
  return named(set, structShape(struct));
}

function named(set: FieldSet, shape: Shape): FieldSet {
  const result = new FieldSet();
  for (const step of set.members) result.add(step);
  for (const [step, child] of set.children) {
    const key = step.slice(2);
    const isKey = step.startsWith('f:');
    if (isKey && shape.kind === 'map' && shape.isField(key)) result.add(step);
    const type =
      shape.kind === 'map' && isKey ? shape.child(key) : shape.kind === 'list' ? shape.element : undefined;
    result.addBelow(step, named(child, shapeOf(type, {})));
  }
  return result;
}
