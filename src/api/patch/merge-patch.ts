import { isMap } from '../formats/json.ts';

/** RFC 7386: maps merge, null deletes, everything else replaces. Changes nothing in place. */
export function applyMergePatch(original: unknown, patch: unknown): unknown {
  // The real server takes null fields out of the items of lists, too.
  if (Array.isArray(patch)) return patch.map((item: unknown) => applyMergePatch(undefined, item));
  if (!isMap(patch)) return patch;
  const result = new Map<string, unknown>(isMap(original) ? Object.entries(original) : []);
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) result.delete(key);
    else result.set(key, applyMergePatch(result.get(key), value));
  }
  return Object.fromEntries(result);
}
