/** Replicas differ in only a few fields, so the pods of a large dump share the rest in memory. */

import { isMap } from '../../../src/api/formats/json.ts';

/** Lets each JSON value share its equal parts with the previous one of its group. No value may change afterwards. */
export class SharedParts {
  readonly #latest = new Map<string, unknown>();

  /** Returns a value that is equal to `value`. */
  of<T>(group: string, value: T): T {
    const shared = share(value, this.#latest.get(group)) as T;
    this.#latest.set(group, shared);
    return shared;
  }
}

function share(value: unknown, similar: unknown): unknown {
  if (value === similar) return similar;
  if (Array.isArray(value) && Array.isArray(similar)) {
    const items = value.map((item, i) => share(item, similar[i]));
    return items.length === similar.length && items.every((item, i) => item === similar[i]) ? similar : items;
  }
  if (!isMap(value) || !isMap(similar)) return value;
  const copy = { ...value };
  const [keys, similarKeys] = [Object.keys(copy), Object.keys(similar)];
  let isEqual = keys.length === similarKeys.length;
  for (const [i, key] of keys.entries()) {
    if (Object.hasOwn(similar, key)) copy[key] = share(copy[key], similar[key]);
    isEqual &&= key === similarKeys[i] && copy[key] === similar[key];
  }
  return isEqual ? similar : copy;
}
