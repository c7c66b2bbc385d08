import type { Clock } from '../platform/clock.ts';

/** Longer keys are not cached, because clients control parts of keys. */
export const keyCharsMax = 8_192;

/** A cache whose entries expire. When it is full, it is cleared entirely. */
export class TimedCache<Value> {
  readonly #clock: Clock;
  readonly #entriesMax: number;
  readonly #entries = new Map<string, { readonly value: Value; readonly untilMillis: number }>();

  constructor(clock: Clock, entriesMax = 10_000) {
    this.#clock = clock;
    this.#entriesMax = entriesMax;
  }

  get(key: string): Value | undefined {
    const entry = this.#entries.get(key);
    return entry !== undefined && entry.untilMillis > this.#clock.monotonicMillis() ? entry.value : undefined;
  }

  set(key: string, value: Value, ttlMillis: number): void {
    if (key.length > keyCharsMax) return;
    if (this.#entries.size >= this.#entriesMax) this.#entries.clear();
    this.#entries.set(key, { value, untilMillis: this.#clock.monotonicMillis() + ttlMillis });
  }
}
