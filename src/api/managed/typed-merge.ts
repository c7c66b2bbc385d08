import { isMap, listOf, mapOf, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import type { FieldSet } from './field-set.ts';
import { DuplicateItems, at, isEmptyValue, itemsByStep, shapeOf, structShape } from './shape.ts';
import type { Shape } from './shape.ts';

/**
 * Merges `applied` into `live`. Maps and lists of type set or map are merged, and other values are replaced.
 */
export function mergeObjects(live: JsonMap, applied: JsonMap, struct: Struct): JsonMap {
  return mergeShaped(structShape(struct), live, applied) as JsonMap;
}

function mergeValues(type: FieldType | undefined, live: unknown, applied: unknown): unknown {
  if (applied === undefined) return live;
  if (live === undefined) return applied;
  return mergeShaped(shapeOf(type, applied ?? live), live, applied);
}

function mergeShaped(shape: Shape, live: unknown, applied: unknown): unknown {
  if (shape.kind === 'leaf' || (isEmptyValue(live) && isEmptyValue(applied))) return applied;
  if (shape.kind === 'map') {
    const [from, to] = [mapOf(live), mapOf(applied)];
    const result: Record<string, unknown> = {};
    for (const key of Object.keys(from))
      setOwn(result, key, mergeValues(shape.child(key), from[key], at(to, key)));
    for (const key of Object.keys(to)) if (!Object.hasOwn(from, key)) setOwn(result, key, to[key]);
    return result;
  }
  return mergeItems(shape, listOf(live), itemsByStep(shape, applied));
}

/**
 * Merges list items in the applied order. Items that exist only in the live list keep their relative
 * position.
 */
function mergeItems(
  shape: Extract<Shape, { kind: 'list' }>,
  live: readonly unknown[],
  applied: ReadonlyMap<string, unknown>,
): unknown[] {
  const result: unknown[] = [];
  const liveSteps = live.map((item) => shape.step(item) ?? '');
  const liveItems = itemsByStep(shape, live);
  let next = 0;
  const shared = [...applied.keys()].filter((step) => liveItems.has(step));
  let sharedCount = 0;
  // Copies live-only items up to the next item that both lists share. If the applied order differs, this
  // reaches the end.
  const takeLiveOnly = (): void => {
    for (; next < liveSteps.length && liveSteps[next] !== shared[sharedCount]; next++) {
      if (!applied.has(liveSteps[next]!)) result.push(live[next]);
    }
  };
  for (const [step, item] of applied) {
    takeLiveOnly();
    const old = liveItems.get(step);
    if (old !== undefined) sharedCount++;
    if (item instanceof DuplicateItems) for (const one of item.items) result.push(one);
    else result.push(old instanceof DuplicateItems ? item : mergeValues(shape.element, old, item));
  }
  takeLiveOnly();
  return result;
}

/** Returns `object` without the fields in `set`. Atomic lists and maps are removed entirely or not at all. */
export function removeFields(object: JsonMap, set: FieldSet, struct: Struct): JsonMap {
  return mapOf(removeShaped(structShape(struct), object, set));
}

function removeShaped(shape: Shape, value: unknown, set: FieldSet): unknown {
  if (set.isEmpty || isEmptyValue(value)) return value;
  if (shape.kind === 'map' && isMap(value)) {
    const result: Record<string, unknown> = {};
    let isAny = false;
    for (const key of Object.keys(value)) {
      const item = value[key];
      const step = `f:${key}`;
      if (set.members.has(step)) continue;
      const below = set.children.get(step);
      const kept = below === undefined ? item : removeShaped(shapeOf(shape.child(key), item), item, below);
      setOwn(result, key, kept);
      isAny = true;
    }
    return isAny ? result : null;
  }
  if (shape.kind === 'list' && Array.isArray(value)) {
    const result: unknown[] = [];
    for (const item of value as readonly unknown[]) {
      const step = shape.step(item) ?? '';
      if (set.members.has(step)) continue;
      const below = set.children.get(step);
      result.push(below === undefined ? item : removeShaped(shapeOf(shape.element, item), item, below));
    }
    return result.length > 0 ? result : null;
  }
  return value;
}
