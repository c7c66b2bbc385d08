import { equalJson, isMap, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { v2 } from './dialect.ts';
import { groupVersionPath } from './names.ts';

const parametersPrefix = '#/parameters/';

/**
 * The OpenAPI v2 document of the extension API server for a group version. It may describe other groups too.
 */
export interface ExtensionSchemas {
  readonly group: string;
  readonly version: string;
  readonly document: JsonMap;
}

/**
 * Merges the paths that extension API servers serve, and the definitions that they reference, into the
 * OpenAPI v2 document `own`. As in kube-aggregator, a definition whose name conflicts is renamed to
 * `NAME_v2`. `reserved` has the names of further definitions, which `own` omits.
 */
export function withExtensionSchemas(
  own: JsonMap,
  others: readonly ExtensionSchemas[],
  reserved: ReadonlySet<string> = new Set(),
): JsonMap {
  const paths: Record<string, unknown> = { ...mapOf(own['paths']) };
  const definitions: Record<string, unknown> = { ...mapOf(own['definitions']) };
  for (const other of others) {
    const root = `/${groupVersionPath(other)}/`;
    const parameters = mapOf(other.document['parameters']);
    const served = Object.entries(mapOf(other.document['paths']))
      .filter(([path]) => `${path}/`.startsWith(root))
      .map(([path, item]) => [path, withParameters(item, parameters)] as const);
    const theirs = mapOf(other.document['definitions']);
    const names = new Map<string, string>();
    for (const name of reachableDefinitions(served, theirs))
      names.set(name, freeName(name, theirs[name], definitions, reserved));
    for (const [name, here] of names) definitions[here] = renameReferences(theirs[name], names);
    for (const [path, item] of served) paths[path] = renameReferences(item, names);
  }
  return { ...own, paths, definitions };
}

/** Inlines references to shared parameters. */
function withParameters(value: unknown, parameters: JsonMap): unknown {
  if (Array.isArray(value)) return value.map((one) => withParameters(one, parameters));
  if (!isMap(value)) return value;
  const shared = nameIn(value, parametersPrefix);
  if (shared !== undefined) return parameters[shared] ?? {};
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, withParameters(one, parameters)]),
  );
}

/** Returns the names of all definitions that `value` references, directly or indirectly. */
function reachableDefinitions(value: unknown, definitions: JsonMap): ReadonlySet<string> {
  const found = new Set<string>();
  const pending = [value];
  while (pending.length > 0) {
    const next = pending.pop();
    if (typeof next !== 'object' || next === null) continue;
    const name = isMap(next) ? nameIn(next) : undefined;
    if (name !== undefined && !found.has(name)) {
      found.add(name);
      pending.push(definitions[name]);
    }
    for (const inner of Object.values(next)) pending.push(inner);
  }
  return found;
}

function freeName(name: string, definition: unknown, taken: JsonMap, reserved: ReadonlySet<string>): string {
  const conflicts = (one: string): boolean =>
    reserved.has(one) || (taken[one] !== undefined && !equalJson(taken[one], definition));
  let free = name;
  for (let i = 2; conflicts(free); i++) free = `${name}_v${i}`;
  return free;
}

/** Rewrites the references in `value` to the new definition names. */
function renameReferences(value: unknown, names: ReadonlyMap<string, string>): unknown {
  if (Array.isArray(value)) return value.map((one) => renameReferences(one, names));
  if (!isMap(value)) return value;
  const name = nameIn(value);
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [
      key,
      key === '$ref' && name !== undefined
        ? v2.refPrefix + (names.get(name) ?? name)
        : renameReferences(one, names),
    ]),
  );
}

/**
 * Returns the name that a reference points to, or undefined if the value is not a reference. A property can
 * also be named $ref, but its value is not a string.
 */
function nameIn({ $ref: reference }: JsonMap, prefix = v2.refPrefix): string | undefined {
  return typeof reference === 'string' && reference.startsWith(prefix)
    ? reference.slice(prefix.length)
    : undefined;
}
