import { equalJson, isMap, listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { Change } from './draft.ts';

/** Combines the changes of several groups to a shared object, such as the rules that each adds to one NetworkPolicy. */
export function mergeChanges(changes: readonly Change[]): readonly Change[] {
  const byObject = Map.groupBy(changes, ({ after: { kind, metadata } }) => {
    const { namespace, name } = mapOf(metadata);
    return JSON.stringify([kind, namespace, name]);
  });
  return [...byObject.values()].map((same) =>
    same.reduce((a, b) => ({ before: a.before, after: mapOf(merge(a.before, a.after, b.after)) })),
  );
}

function merge(base: unknown, a: unknown, b: unknown): unknown {
  if (equalJson(base, a)) return b;
  if (equalJson(base, b)) return a;
  if (isMap(a) && isMap(b)) {
    const entries = Object.keys({ ...a, ...b }).map((key) => [key, merge(mapOf(base)[key], a[key], b[key])]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  if (!Array.isArray(a) || !Array.isArray(b)) return a;
  const old = listOf(base);
  const added = b.slice(old.length).filter((item) => !a.some((one) => equalJson(one, item)));
  return [...a.map((item, i) => (i < old.length ? merge(old[i], item, b[i]) : item)), ...added];
}
