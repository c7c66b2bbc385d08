/** A table that is asked with a client's words. It has no prototype, so `constructor` finds nothing in it. */
export function dictionary<T>(entries: Readonly<Record<string, T>>): Readonly<Record<string, T>> {
  return Object.assign(Object.create(null) as Record<string, T>, entries);
}
