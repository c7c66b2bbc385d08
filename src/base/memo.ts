export interface MemoLimits {
  /** Maximum number of cached keys. The cache is cleared when it is full. Defaults to 4096. */
  readonly textsMax?: number;
  /** Maximum key length. Results for longer keys are not cached. */
  readonly lengthMax: number;
}

/** Memoizes a pure function of a string. The results are shared, so callers must not modify them. */
export function memoized<T>(
  { textsMax = 4096, lengthMax }: MemoLimits,
  compute: (text: string) => T,
): (text: string) => T {
  const cache = new Map<string, T>();
  return (text) => {
    if (text.length > lengthMax) return compute(text);
    const found = cache.get(text);
    if (found !== undefined) return found;
    const result = compute(text);
    if (cache.size >= textsMax) cache.clear();
    cache.set(text, result);
    return result;
  };
}
