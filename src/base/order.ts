/** Compares strings by code unit. Unlike `localeCompare`, this order is total and the same on every host. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Returns the entries of `map`, sorted by key in code-unit order. */
export function sortedEntries<V>(map: ReadonlyMap<string, V>): [string, V][] {
  return [...map].toSorted((a, b) => compareStrings(a[0], b[0]));
}

/** Up to this length, insertion sort beats V8's sort, which first allocates about a kilobyte of state. */
const insertionSortMax = 16;

/** Sorts `texts` in place in the order of `compareStrings`, and returns the array. */
export function sortStrings(texts: string[]): string[] {
  // eslint-disable-next-line unicorn/no-array-sort
  if (texts.length > insertionSortMax) return texts.sort();
  for (let i = 1; i < texts.length; i++) {
    const text = texts[i]!;
    let at = i;
    for (; at > 0 && texts[at - 1]! > text; at--) texts[at] = texts[at - 1]!;
    texts[at] = text;
  }
  return texts;
}
