/** Code-unit order of strings: total, locale-free, the same everywhere (never use localeCompare). */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** The entries of `map` in code-unit order of their keys. */
export function sortedEntries<V>(map: ReadonlyMap<string, V>): [string, V][] {
  return [...map].toSorted((a, b) => compareStrings(a[0], b[0]));
}

/** Up to so many texts are sorted sooner by hand than V8 has made its kilobyte of preparations. */
const insertedMax = 16;

/** Puts `texts` into the order of `compareStrings`, and returns them. */
export function sortTexts(texts: string[]): string[] {
  // eslint-disable-next-line unicorn/no-array-sort
  if (texts.length > insertedMax) return texts.sort();
  for (let i = 1; i < texts.length; i++) {
    const text = texts[i]!;
    let at = i;
    for (; at > 0 && texts[at - 1]! > text; at--) texts[at] = texts[at - 1]!;
    texts[at] = text;
  }
  return texts;
}
