export interface MemoBounds {
  /** Maximum number of cached keys. The cache is cleared when it is full. Defaults to 4096. */
  readonly textsMax?: number;
  /** Maximum key length. Results for longer keys are not cached. */
  readonly lengthMax: number;
}

/** Memoizes a pure function of a string. The results are shared, so callers must not modify them. */
export function memoized<T>(
  { textsMax = 4096, lengthMax }: MemoBounds,
  make: (text: string) => T,
): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => {
    if (text.length > lengthMax) return make(text);
    const found = known.get(text);
    if (found !== undefined) return found;
    const made = make(text);
    if (known.size >= textsMax) known.clear();
    known.set(text, made);
    return made;
  };
}
