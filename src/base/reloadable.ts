/**
 * Settings that may be replaced while the process runs, such as a certificate from a file. The object keeps the
 * values that it had at startup, so read it with `latestOf`. Without `updates`, it never changes.
 */
export type Reloadable<T extends object> = T & { readonly updates?: Updates<T> };

/** The later versions of a Reloadable. */
export interface Updates<T> {
  /** Returns the last valid version. It is the same object until the next reload. */
  latest(): T;
  /** Checks the source now, instead of at its next poll. Returns the error if the source is invalid. */
  check(): Error | undefined;
  /** Calls `listener` after each reload. Returns a function that unsubscribes. */
  subscribe(listener: (latest: T) => void): () => void;
}

/** Returns the last valid version. */
export function latestOf<T extends object>(value: Reloadable<T>): T {
  return value.updates?.latest() ?? value;
}

/** Like `latestOf`, but checks the source first. */
export function reloadNow<T extends object>(value: Reloadable<T>): T {
  value.updates?.check();
  return latestOf<T>(value);
}

/** Returns a value that is computed again whenever a source is reloaded. An invalid source does not hold up the others. */
export function deriveReloadable<T extends object>(
  sources: readonly Reloadable<object>[],
  compute: () => T,
): Reloadable<T> {
  const all = sources.flatMap(({ updates }) => updates ?? []);
  if (all.length === 0) return compute();
  const { value, publish } = createReloadable(compute(), () =>
    all.map((updates) => updates.check()).find((error) => error !== undefined),
  );
  for (const updates of all) updates.subscribe(() => publish(compute()));
  return value;
}

/** Returns a Reloadable, and the function with which its source publishes a new version. */
export function createReloadable<T extends object>(
  first: T,
  check: Updates<T>['check'] = () => undefined,
): { readonly value: Reloadable<T>; readonly publish: (next: T) => void } {
  let latest = first;
  const listeners = new Set<(next: T) => void>();
  const updates: Updates<T> = {
    latest: () => latest,
    check,
    subscribe(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
  return {
    value: { ...first, updates },
    publish(next) {
      latest = next;
      for (const listener of listeners) listener(next);
    },
  };
}
