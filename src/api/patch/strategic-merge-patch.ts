import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';
import type { FieldType, Struct } from '../schema/schema.ts';
import { charge, withinBudget } from '../validation/work-budget.ts';

/**
 * Kubernetes' strategic merge patch (apimachinery/pkg/util/strategicpatch): a merge patch that knows from the
 * schema which lists are sets keyed by a field, so that a patch of one container leaves the others alone.
 *
 * Directives in a patch:
 *   $patch: replace | delete                what happens to the map it stands in, or the list item
 *   $retainKeys: [keys]                     the map keeps these keys only
 *   $setElementOrder/LIST: [items]          the order of the merged list
 *   $deleteFromPrimitiveList/LIST: [values] values to take out of a list of scalars
 */

const patchDirective = '$patch';
const retainKeysDirective = '$retainKeys';
const orderPrefix = '$setElementOrder/';
const deletePrefix = '$deleteFromPrimitiveList/';

const workPerCharacter = 0.01;

/** How a value is merged: what the schema says of it, as far as it says anything. */
interface Shape {
  readonly struct: Struct | undefined;
  /** Set for lists that merge. */
  readonly merges: boolean;
  /** Set for maps that do not. */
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

/** Why a patch cannot be merged. Thrown inside this file only, and turned into a Result at its door. */
export class PatchProblem extends Error {
  /** Whether the patch is put together wrongly; otherwise it does not fit the object. */
  readonly isMalformed: boolean;

  constructor(message: string, isMalformed: boolean) {
    super(message);
    this.isMalformed = isMalformed;
  }
}

/** The patched object. */
export function strategicMerge(
  original: JsonMap,
  patch: JsonMap,
  struct: Struct,
): Result<JsonMap, PatchProblem> {
  try {
    // A list of the patch may name one item again and again, and each time all of that item is merged.
    const merged = withinBudget(() => mergeMap(original, patch, struct));
    return ok(merged ?? fail('the patch takes too much work to merge', true));
  } catch (problem) {
    if (problem instanceof PatchProblem) return err(problem);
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
  const result = new Map<string, unknown>(
    Object.entries(original).filter(([key]) => retained?.has(key) ?? true),
  );
  charge(result.size);
  for (const [key, value] of Object.entries(patch)) {
    if (key === patchDirective || key === retainKeysDirective || key.startsWith(orderPrefix)) continue;
    if (key.startsWith(deletePrefix)) {
      const name = key.slice(deletePrefix.length);
      const gone = placesIn(listIn(value, key), undefined);
      const before = result.get(name);
      if (Array.isArray(before)) {
        result.set(
          name,
          before.filter((item: unknown) => !gone.has(identityOf(item, undefined))),
        );
      }
    }
  }
  for (const [key, value] of Object.entries(patch)) {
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
  // An order without a patch of the list only sorts what is there.
  for (const [key, order] of Object.entries(patch)) {
    if (!key.startsWith(orderPrefix)) continue;
    const name = key.slice(orderPrefix.length);
    const shape = shapeOf(struct, name);
    const before = result.get(name);
    if (Object.hasOwn(patch, name) || !Array.isArray(before) || !shape.merges) continue;
    result.set(name, ordered(before, listIn(order, key), before, shape.mergeKey));
  }
  return Object.fromEntries(result);
}

function isDirective(key: string): boolean {
  return (
    key === patchDirective ||
    key === retainKeysDirective ||
    key.startsWith(orderPrefix) ||
    key.startsWith(deletePrefix)
  );
}

/** The keys that a map keeps; undefined = all. What the patch itself sets must be among them. */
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

/** Where there was none, nothing is merged: a port may come for TCP and for UDP, though its number is the key. */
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
  const gone = placesIn(patch.filter(isDeletion), mergeKey);
  // Older lists may hold the same key twice; all of them go.
  const result = original.filter((item) => !gone.has(identityOf(item, mergeKey)));
  const places = placesIn(result, mergeKey);
  const kept = patch.filter((item) => !isDeletion(item));
  const struct = shape.element?.kind === 'struct' ? shape.element.struct : undefined;
  for (const item of kept) {
    const identity = identityOf(item, mergeKey);
    const index = places.get(identity) ?? result.length;
    places.set(identity, index);
    result[index] = isKeyed(item) ? mergeMap(mapOf(result[index]), item, struct) : item;
  }
  if (order === undefined) return ordered(result, kept, original, mergeKey);
  const wanted = listIn(order, orderPrefix);
  checkOrder(kept, wanted, mergeKey);
  return ordered(result, wanted, original, mergeKey);
}

/** The items of the patch must come in the order that the patch itself asks for. */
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
 * Items that `order` names come in that order; the others keep their place among them as it was in the live
 * list, as far as both can be had (strategicpatch's `mergeSortedSlice`).
 */
function ordered(
  items: readonly unknown[],
  order: readonly unknown[],
  live: readonly unknown[],
  mergeKey: string | undefined,
): unknown[] {
  const [inOrder, inLive] = [placesIn(order, mergeKey), placesIn(live, mergeKey)];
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

/** What tells the items of a list apart. */
function identityOf(item: unknown, mergeKey: string | undefined): string {
  const identity =
    mergeKey !== undefined && isMap(item) ? `k${stringifyJson(item[mergeKey])}` : stringifyJson(item);
  charge(1 + identity.length * workPerCharacter);
  return identity;
}

/** Where each identity first stands. */
function placesIn(list: readonly unknown[], mergeKey: string | undefined): Map<string, number> {
  return new Map(list.map((item, index) => [identityOf(item, mergeKey), index] as const).toReversed());
}

/** New parts of a patch may carry directives that have nothing to act on. */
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
  throw new PatchProblem(message, isMalformed);
}

/** A value as Go prints it: `map[a:1 b:[x y]]`. Errors of the real server show patches so. */
export function goText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(goText).join(' ')}]`;
  if (isMap(value)) {
    const keys = Object.keys(value).toSorted();
    return `map[${keys.map((key) => `${key}:${goText(value[key])}`).join(' ')}]`;
  }
  return value === null || value === undefined ? '<nil>' : String(value as string | number | boolean);
}
