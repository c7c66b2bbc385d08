/** Texts that one function remembers; with one more it begins anew. */
const textsMax = 4096;
/** What is longer is rare, and may be long indeed. */
const lengthMax = 256;

/** `make`, which must be pure, for texts that come again and again. Its results are shared: never change them. */
export function memoized<T>(make: (text: string) => T): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => {
    const found = known.get(text);
    if (found !== undefined) return found;
    const made = make(text);
    if (known.size >= textsMax) known.clear();
    if (text.length <= lengthMax) known.set(text, made);
    return made;
  };
}
