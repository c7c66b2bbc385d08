import { copyMap, isMap, mapOf, setOwn } from '../formats/json.ts';

/**
 * Applies a JSON Merge Patch (RFC 7386): maps merge, null deletes, and other values replace. Does not modify
 * its inputs.
 */
export function applyMergePatch(original: unknown, patch: unknown): unknown {
  // kube-apiserver also removes null fields from list items.
  if (Array.isArray(patch)) return patch.map((item: unknown) => applyMergePatch(undefined, item));
  if (!isMap(patch)) return patch;
  const result = copyMap(mapOf(original));
  for (const key of Object.keys(patch)) {
    const value = patch[key];
    if (value === null) delete result[key];
    else setOwn(result, key, applyMergePatch(Object.hasOwn(result, key) ? result[key] : undefined, value));
  }
  return result;
}
