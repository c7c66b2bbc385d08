import type { Clock } from '../platform/clock.ts';

interface Entry {
  value: unknown;
  isLoading: boolean;
  loadedMillis: number;
  usedMillis: number;
}

/** A value that the page has not displayed for this long is dropped. */
const unusedMillisMax = 30_000;

/** Caches the responses that only some views need. A value is loaded and refreshed only while it is displayed. */
export class PolledValues {
  readonly #clock: Clock;
  readonly #changed: () => void;
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
  }

  /**
   * Returns the last result of `load`, or undefined before the first. Calls `load` if that result is older
   * than `intervalMillis`.
   */
  read<T>(key: string, intervalMillis: number, load: () => Promise<T>): T | undefined {
    const now = this.#clock.monotonicMillis();
    for (const [other, { usedMillis }] of this.#entries)
      if (now - usedMillis > unusedMillisMax) this.#entries.delete(other);
    const entry = this.#entries.getOrInsertComputed(key, () => ({
      value: undefined,
      isLoading: false,
      loadedMillis: -Infinity,
      usedMillis: now,
    }));
    entry.usedMillis = now;
    if (!entry.isLoading && now - entry.loadedMillis >= intervalMillis) {
      entry.isLoading = true;
      void load().then((value) => {
        Object.assign(entry, { value, isLoading: false, loadedMillis: this.#clock.monotonicMillis() });
        this.#changed();
      });
    }
    return entry.value as T | undefined;
  }
}
