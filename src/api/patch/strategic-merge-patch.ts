import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isMap, mapOf, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import { charge, withinBudget } from '../validation/work-budget.ts';

/**
 * Strategic merge patch (apimachinery/pkg/util/strategicpatch). It is a merge patch that uses the schema to
 * merge lists by a key field, so that patching one container leaves the others unchanged.
 *
 * Directives:
 * - `$patch: replace | delete` replaces or deletes the enclosing map or list item.
 * - `$retainKeys: [keys]` removes all other keys from the map.
 * - `$setElementOrder/LIST: [items]` sets the order of the merged list.
 * - `$deleteFromPrimitiveList/LIST: [values]` removes values from a list of scalars.
 */

const patchDirective = '$patch';
const retainKeysDirective = '$retainKeys';
const orderPrefix = '$setElementOrder/';
const deletePrefix = '$deleteFromPrimitiveList/';

const workPerCharacter = 0.01;
const workPerEntry = 8;
const workPerIdentity = 4;

/** How a field is merged, as far as the schema specifies it. */
interface Shape {
  readonly struct: Struct | undefined;
  /** True for a list that is merged instead of replaced. */
  readonly merges: boolean;
  /** True for a map that is replaced instead of merged. */
  readonly replaces: boolean;
  readonly mergeKey: string | undefined;
  readonly element: FieldType | undefined;
}

const unknownShape: Shape = {
  struct: undefined,
  merges: false,
  replaces: false,
  mergeKey: undefined,
  element: undefined,
};

/** A patch that cannot be merged. Thrown only within this file: `strategicMerge` converts it to a Result. */
export class PatchError extends Error {
  /** True if the patch itself is malformed, false if it only does not apply to the object. */
  readonly isMalformed: boolean;

  constructor(message: string, isMalformed: boolean) {
    super(message);
    this.isMalformed = isMalformed;
  }
}

/** Applies a strategic merge patch and returns the patched object. */
export function strategicMerge(
  original: JsonMap,
  patch: JsonMap,
  struct: Struct,
): Result<JsonMap, PatchError> {
  try {
    // Needs a budget, because a list in the patch can repeat one item and each repetition merges the whole
    // item.
    const merged = withinBudget(() => mergeMap(original, patch, struct));
    return ok(merged ?? fail('the patch takes too much work to merge', true));
  } catch (problem) {
    if (problem instanceof PatchError) return err(problem);
    throw problem;
  }
}

function mergeMap(original: JsonMap, patch: JsonMap, struct: Struct | undefined): JsonMap {
  switch (patch[patchDirective]) {
    case 'replace': {
      const { [patchDirective]: _, ...rest } = patch;
      return rest;
    }
    case 'delete':
      return {};
    case undefined:
      break;
    default:
      fail(`unknown patch type: ${goText(patch[patchDirective])} in map: ${goText(patch)}`);
  }
  const retained = retainedKeys(patch);
  const result = new Map<string, unknown>();
  for (const key of Object.keys(original)) if (retained?.has(key) ?? true) result.set(key, original[key]);
  charge(result.size * workPerEntry);
  const entries = Object.keys(patch).map((key) => [key, patch[key]] as const);
  for (const [key, value] of entries) {
    if (key === patchDirective || key === retainKeysDirective || key.startsWith(orderPrefix)) continue;
    if (key.startsWith(deletePrefix)) {
      const name = key.slice(deletePrefix.length);
      const deleted = indexByIdentity(listIn(value, key), undefined);
      const before = result.get(name);
      if (Array.isArray(before)) {
        result.set(
          name,
          before.filter((item: unknown) => !deleted.has(identityOf(item, undefined))),
        );
      }
    }
  }
  for (const [key, value] of entries) {
    if (isDirective(key)) continue;
    const shape = shapeOf(struct, key);
    const before = result.get(key);
    if (value === null) {
      result.delete(key);
    } else if (isMap(value)) {
      if (before === undefined && value[patchDirective] === 'delete') continue;
      const from = isMap(before) && !shape.replaces ? before : {};
      result.set(key, mergeMap(from, value, shape.struct));
    } else if (Array.isArray(value)) {
      const order = patch[orderPrefix + key];
      result.set(
        key,
        Array.isArray(before) ? mergeList(before, value, shape, order) : newList(value, shape, order),
      );
    } else {
      result.set(key, value);
    }
  }
  // A $setElementOrder without a patch for the list only reorders the existing items.
  for (const [key, order] of entries) {
    if (!key.startsWith(orderPrefix)) continue;
    const name = key.slice(orderPrefix.length);
    const shape = shapeOf(struct, name);
    const before = result.get(name);
    if (Object.hasOwn(patch, name) || !Array.isArray(before) || !shape.merges) continue;
    result.set(name, applyElementOrder(before, listIn(order, key), before, shape.mergeKey));
  }
  const merged = {};
  for (const [key, value] of result) setOwn(merged, key, value);
  return merged;
}

function isDirective(key: string): boolean {
  return (
    key === patchDirective ||
    key === retainKeysDirective ||
    key.startsWith(orderPrefix) ||
    key.startsWith(deletePrefix)
  );
}

/**
 * Returns the keys in $retainKeys, or undefined to keep all keys. They must include every key that the patch
 * sets.
 */
function retainedKeys(patch: JsonMap): ReadonlySet<unknown> | undefined {
  const retained = patch[retainKeysDirective];
  if (retained === undefined) return undefined;
  const keys = Array.isArray(retained) ? new Set<unknown>(retained) : undefined;
  const isWhole =
    keys !== undefined &&
    Object.entries(patch).every(([key, value]) => isDirective(key) || value === null || keys.has(key));
  if (!isWhole) fail('invalid patch format of retainKeys', true);
  return keys;
}

/**
 * Builds a list that the original does not have. Items are not merged, so a port number, which is the merge
 * key, can occur for both TCP and UDP.
 */
function newList(patch: readonly unknown[], { merges, mergeKey }: Shape, order: unknown): unknown[] {
  const items = patch.filter((item) => mapOf(item)[patchDirective] === undefined).map(withoutDirectives);
  if (order === undefined || !merges) return items;
  checkOrder(items, listIn(order, orderPrefix), mergeKey);
  return items;
}

function mergeList(
  original: readonly unknown[],
  patch: readonly unknown[],
  shape: Shape,
  order: unknown,
): unknown[] {
  if (patch.some((item) => isMap(item) && item[patchDirective] === 'replace')) {
    return patch.filter((item) => !isMap(item) || item[patchDirective] !== 'replace').map(withoutDirectives);
  }
  if (!shape.merges) return patch.map(withoutDirectives);
  const { mergeKey } = shape;
  const isKeyed = (item: unknown): item is JsonMap => mergeKey !== undefined && isMap(item);
  const keyless = patch.find((item) => isKeyed(item) && item[mergeKey ?? ''] === undefined);
  if (keyless !== undefined) fail(`map: ${goText(keyless)} does not contain declared merge key: ${mergeKey}`);
  const isDeletion = (item: unknown): boolean => isKeyed(item) && item[patchDirective] === 'delete';
  const deleted = indexByIdentity(patch.filter(isDeletion), mergeKey);
  // An existing list can contain duplicate keys. A deletion removes all of them.
  const result = original.filter((item) => !deleted.has(identityOf(item, mergeKey)));
  const indexes = indexByIdentity(result, mergeKey);
  const kept = patch.filter((item) => !isDeletion(item));
  const struct = shape.element?.kind === 'struct' ? shape.element.struct : undefined;
  for (const item of kept) {
    const identity = identityOf(item, mergeKey);
    const index = indexes.getOrInsertComputed(identity, () => result.length);
    result[index] = isKeyed(item) ? mergeMap(mapOf(result[index]), item, struct) : item;
  }
  if (order === undefined) return applyElementOrder(result, kept, original, mergeKey);
  const wanted = listIn(order, orderPrefix);
  checkOrder(kept, wanted, mergeKey);
  return applyElementOrder(result, wanted, original, mergeKey);
}

/** Checks that the items of the patch are in the order that its $setElementOrder specifies. */
function checkOrder(
  patch: readonly unknown[],
  order: readonly unknown[],
  mergeKey: string | undefined,
): void {
  const wanted = order.map((item) => identityOf(item, mergeKey));
  let at = 0;
  for (const item of patch) {
    const identity = identityOf(item, mergeKey);
    while (at < order.length && wanted[at] !== identity) at++;
    if (at === order.length) {
      fail(
        `The order in patch list:\n${goText(patch)}\n doesn't match $setElementOrder list:\n${goText(order)}\n`,
      );
    }
  }
}

/**
 * Sorts the items that `order` lists into that order. The other items keep their relative position from the
 * live list where possible (strategicpatch's `mergeSortedSlice`).
 */
function applyElementOrder(
  items: readonly unknown[],
  order: readonly unknown[],
  live: readonly unknown[],
  mergeKey: string | undefined,
): unknown[] {
  const [inOrder, inLive] = [indexByIdentity(order, mergeKey), indexByIdentity(live, mergeKey)];
  const placed = items.map((item) => {
    const identity = identityOf(item, mergeKey);
    return { item, wanted: inOrder.get(identity) ?? -1, had: inLive.get(identity) ?? -1 };
  });
  const named = placed.filter(({ wanted }) => wanted >= 0).toSorted((a, b) => a.wanted - b.wanted);
  const others = placed.filter(({ wanted }) => wanted < 0);
  const result: unknown[] = [];
  let next = 0;
  for (const { item, had } of named) {
    for (; next < others.length; next++) {
      const other = others[next]!;
      if (had < 0 || other.had < 0 || other.had > had) break;
      result.push(other.item);
    }
    result.push(item);
  }
  return [...result, ...others.slice(next).map(({ item }) => item)];
}

/** Returns the identity of a list item: its merge key, or else its whole value. */
function identityOf(item: unknown, mergeKey: string | undefined): string {
  const identity =
    mergeKey !== undefined && isMap(item) ? `k${stringifyJson(item[mergeKey])}` : stringifyJson(item);
  charge(workPerIdentity + identity.length * workPerCharacter);
  return identity;
}

/** Maps each identity to the index of its first occurrence. */
function indexByIdentity(list: readonly unknown[], mergeKey: string | undefined): Map<string, number> {
  return new Map(list.map((item, index) => [identityOf(item, mergeKey), index] as const).toReversed());
}

/** Removes directives from a newly added value, where they have nothing to act on. */
function withoutDirectives(value: unknown): unknown {
  return isMap(value) ? mergeMap({}, value, undefined) : value;
}

function shapeOf(struct: Struct | undefined, key: string): Shape {
  const field = struct?.byName.get(key);
  if (field === undefined) return unknownShape;
  const { type } = field;
  return {
    struct: type.kind === 'struct' ? type.struct : undefined,
    merges: field.patchStrategies.includes('merge'),
    replaces: field.patchStrategies.includes('replace'),
    mergeKey: field.patchMergeKey,
    element: type.kind === 'list' ? type.element : undefined,
  };
}

function listIn(value: unknown, directive: string): readonly unknown[] {
  if (!Array.isArray(value)) {
    const what = directive.startsWith(orderPrefix) ? 'setElementOrder' : 'primitive';
    fail(`invalid patch format of ${what} list`, true);
  }
  return value as readonly unknown[];
}

function fail(message: string, isMalformed = false): never {
  throw new PatchError(message, isMalformed);
}

/**
 * Formats a value as Go's %v does: `map[a:1 b:[x y]]`. kube-apiserver's errors quote patches in this form.
 */
export function goText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(goText).join(' ')}]`;
  if (isMap(value)) {
    const keys = Object.keys(value).toSorted();
    return `map[${keys.map((key) => `${key}:${goText(value[key])}`).join(' ')}]`;
  }
  return value === null || value === undefined ? '<nil>' : String(value as string | number | boolean);
}
