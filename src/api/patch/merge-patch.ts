import { isMap } from '../formats/json.ts';

/**
 * Applies a JSON Merge Patch (RFC 7386): maps merge, null deletes, and other values replace. Does not modify
 * its inputs.
 */
export function applyMergePatch(original: unknown, patch: unknown): unknown {
  // kube-apiserver also removes null fields from list items.
  if (Array.isArray(patch)) return patch.map((item: unknown) => applyMergePatch(undefined, item));
  if (!isMap(patch)) return patch;
  const result = new Map<string, unknown>(isMap(original) ? Object.entries(original) : []);
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) result.delete(key);
    else result.set(key, applyMergePatch(result.get(key), value));
  }
  return Object.fromEntries(result);
}
