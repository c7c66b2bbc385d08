/**
 * Merges a patch into plain data without knowing its schema. Remedies and the `patches` of a file use it.
 *
 * Invariants:
 * - Every value of the result keeps the location at which it was written, in the base or in the patch.
 * - Every difference between the base and the result is reported as a change.
 * - A directive or a `null` that matches nothing is an error.
 */

import { equalJson, isMap, mapOf, textOf } from '../../src/api/formats/json.ts';
import { formatYaml } from '../../src/api/yaml/format.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';

/** A value, with a function that returns where each of its parts was written. */
export interface Located<L> {
  readonly value: unknown;
  readonly locate: (path: YamlPath) => L;
}

export interface MergeLog<L> {
  change(location: L, text: string): void;
  error(location: L, message: string): void;
}

/** How the items of one list are merged. Without rules, they are identified by one of `identityKeys`. */
export interface ListRules {
  /** Whether an item of the patch that has no `$match` refers to an existing item. */
  isSame(item: unknown, patch: unknown): boolean;
  /** Returns the index for a new item. */
  placeOf(items: readonly unknown[], added: unknown): number;
  /** Groups of keys of which an item has only one, so that setting one removes the others. */
  readonly alternatives?: readonly (readonly string[])[];
}

const identityKeys = ['name', 'containerPort', 'port', 'mountPath', 'topologyKey'];
const directives = ['$match', '$patch', '$before', '$after'];

export function childOf<L>(parent: Located<L>, key: string | number): Located<L> {
  const value = (parent.value as Record<string | number, unknown> | undefined)?.[key];
  return { value, locate: (path) => parent.locate([key, ...path]) };
}

export function itemsOf<L>(list: Located<L>): Located<L>[] {
  return Array.isArray(list.value) ? list.value.map((_, i) => childOf(list, i)) : [];
}

export function listOf<L>(items: readonly Located<L>[], origin: Located<L>): Located<L> {
  return {
    value: items.map(({ value }) => value),
    locate: ([i, ...rest]) => items[Number(i)]?.locate(rest) ?? origin.locate([]),
  };
}

/** Returns a map with some keys set, or removed where their value is undefined. */
export function withKeys<L>(
  map: Located<L>,
  keys: Readonly<Record<string, Located<L> | undefined>>,
): Located<L> {
  const entries = Object.entries(keys).map(([key, one]) => [key, one?.value] as const);
  const all = Object.entries({ ...mapOf(map.value), ...Object.fromEntries(entries) });
  return {
    value: Object.fromEntries(all.filter(([, value]) => value !== undefined)),
    locate: (path) =>
      (Object.hasOwn(keys, String(path[0])) ? keys[path[0]!]?.locate(path.slice(1)) : undefined) ??
      map.locate(path),
  };
}

export function withoutKeys<L>(map: Located<L>, keys: readonly string[]): Located<L> {
  return isMap(map.value) ? withKeys(map, Object.fromEntries(keys.map((key) => [key, undefined]))) : map;
}

/** Returns the patched value, or undefined if the patch removes it. `name` is its path in messages. */
export function merge<L>(
  base: Located<L>,
  patch: Located<L>,
  name: string,
  log: MergeLog<L>,
  rules?: ListRules,
): Located<L> | undefined {
  const [at, directive] = [patch.locate([]), mapOf(patch.value)['$patch']];
  if (directive !== undefined && directive !== 'delete' && directive !== 'replace')
    log.error(at, `${name}: $patch is ${valueText(directive)}; expected delete or replace`);
  if (patch.value === null || directive === 'delete') {
    if (base.value === undefined) log.error(at, `cannot remove ${name}, because it is not set`);
    else log.change(at, `removes ${name}: ${valueText(base.value)}`);
    return undefined;
  }
  if (isMap(patch.value) && isMap(base.value) && directive === undefined) {
    const keys = Object.keys(patch.value).map((key) => [
      key,
      merge(childOf(base, key), childOf(patch, key), `${name}.${key}`, log),
    ]);
    return withKeys(base, Object.fromEntries(keys));
  }
  const isList = itemsOf(patch).length > 0 && Array.isArray(base.value ?? []);
  const listRules = isList ? (rules ?? rulesFor(base, patch)) : undefined;
  if (listRules !== undefined) return mergeList(base, patch, name, log, listRules);
  const result = withoutKeys(patch, ['$patch']);
  if (equalJson(base.value, result.value)) return base;
  const before = base.value === undefined ? '' : ` (was ${valueText(base.value)})`;
  log.change(at, `sets ${name} to ${valueText(result.value)}${before}`);
  return result;
}

/** Returns undefined for a list whose items have no identity, which the patch then replaces. */
function rulesFor<L>(base: Located<L>, patch: Located<L>): ListRules | undefined {
  const patches = itemsOf(patch).map(({ value }) => mapOf(value));
  const plain = patches.filter((one) => directives.every((key) => !(key in one)));
  const all = [
    ...itemsOf(base).map(({ value }) => mapOf(value)),
    ...patches.filter((one) => !('$match' in one)),
  ];
  const key = identityKeys.find((one) => all.every((item) => one in item));
  if (key === undefined && plain.length === patches.length) return undefined;
  return {
    isSame: (item, given) => {
      const { namespace, [key ?? '']: identity } = mapOf(given);
      return (
        key !== undefined &&
        contains(item, { [key]: identity, ...(namespace !== undefined && { namespace }) })
      );
    },
    placeOf: (items) => items.length,
  };
}

function mergeList<L>(
  base: Located<L>,
  patch: Located<L>,
  name: string,
  log: MergeLog<L>,
  rules: ListRules,
): Located<L> {
  // A position refers to the list as it was written, whatever earlier items of the patch have done.
  const slots = itemsOf(base).map((item, i) => ({ item, position: i + 1 }));
  const find = (given: Located<L>, directive: string): number => {
    const selector = mapOf(given.value)[directive];
    const found = slots.filter(({ item: { value }, position }) => {
      if (selector === undefined) return rules.isSame(value, given.value);
      if (typeof selector === 'number') return position === selector;
      return contains(value, selector) || (typeof selector === 'string' && selector in mapOf(value));
    });
    if (found.length === 1) return slots.indexOf(found[0]!);
    if (found.length > 1 || selector !== undefined)
      log.error(
        given.locate([]),
        `${valueText(selector ?? given.value)} matches ${found.length} items of ${name}; select one with \`${directive}: POSITION\`, from 1 to ${itemsOf(base).length}`,
      );
    return -1;
  };
  for (const given of itemsOf(patch)) {
    const fields = mapOf(given.value);
    const anchor = ['$before', '$after'].find((key) => key in fields);
    const i = anchor !== undefined && !('$match' in fields) ? -1 : find(given, '$match');
    const slot = slots[i];
    let item: Located<L> | undefined = withoutKeys(given, ['$match', '$before', '$after']);
    if (slot !== undefined) {
      const label = `${name}[${textOf(mapOf(slot.item.value)['name']) || `#${slot.position}`}]`;
      const replaced = (rules.alternatives ?? [])
        .filter((group) => group.some((key) => key in fields && !(key in mapOf(slot.item.value))))
        .flatMap((group) => group.filter((key) => key in mapOf(slot.item.value) && !(key in fields)));
      const removals = replaced.map((key) => [key, { value: null, locate: () => given.locate([]) }]);
      if (!('$patch' in fields)) item = withKeys(item, Object.fromEntries(removals));
      item = merge(slot.item, item, label, log);
      slots.splice(i, 1);
    } else if ('$match' in fields) continue;
    else if ('$patch' in fields) {
      log.error(given.locate([]), `$patch matches no item of ${name}; select one with \`$match\``);
      continue;
    }
    if (item === undefined) continue;
    const values = slots.map((one) => one.item.value);
    const usual = slot === undefined ? rules.placeOf(values, item.value) : i;
    const place = anchor === undefined ? usual : find(given, anchor) + Number(anchor === '$after');
    if (slot === undefined || place !== i)
      log.change(
        given.locate([]),
        `${slot ? 'moves within' : 'adds to'} ${name} as #${place + 1}: ${valueText(item.value)}`,
      );
    slots.splice(place, 0, { item, position: slot?.position ?? 0 });
  }
  return listOf(
    slots.map(({ item }) => item),
    base,
  );
}

function contains(value: unknown, part: unknown): boolean {
  if (!isMap(part)) return equalJson(value, part);
  return isMap(value) && Object.entries(part).every(([key, one]) => contains(value[key], one));
}

const shownCharactersMax = 100;

/** Formats a value as the messages quote it. */
export function inlineText(value: unknown): string {
  return formatYaml([value], { isInline: () => true })
    .trim()
    .slice(1, -1)
    .trim();
}

function valueText(value: unknown): string {
  const text = inlineText(value);
  return text.length > shownCharactersMax ? `${text.slice(0, shownCharactersMax)}…` : text;
}
