export interface MemoBounds {
  /** Texts that are remembered; with one more it begins anew. Default 4096. */
  readonly textsMax?: number;
  /** What is longer is made each time. */
  readonly lengthMax: number;
}

/** `make`, which must be pure, for texts that come again and again. Its results are shared: never change them. */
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
