/**
 * Returns a lookup table that is safe for untrusted keys. It has no prototype, so keys like `constructor` are
 * not found.
 */
export function dictionary<T>(entries: Readonly<Record<string, T>>): Readonly<Record<string, T>> {
  return Object.assign(Object.create(null) as Record<string, T>, entries);
}
