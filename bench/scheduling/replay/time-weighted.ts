/** Computes the time-weighted mean of a step function, starting at `fromMillis`. */
export class TimeWeighted {
  #value = 0;
  #area = 0;
  #sinceMillis: number;
  readonly #fromMillis: number;

  constructor(fromMillis: number) {
    this.#fromMillis = fromMillis;
    this.#sinceMillis = fromMillis;
  }

  get value(): number {
    return this.#value;
  }

  set(value: number, atMillis: number): void {
    this.#advanceTo(atMillis);
    this.#value = value;
  }

  add(amount: number, atMillis: number): void {
    this.set(this.#value + amount, atMillis);
  }

  /** Returns the integral up to `atMillis`, in value-milliseconds. */
  area(atMillis: number): number {
    this.#advanceTo(atMillis);
    return this.#area;
  }

  mean(atMillis: number): number {
    const elapsed = atMillis - this.#fromMillis;
    return elapsed > 0 ? this.area(atMillis) / elapsed : this.#value;
  }

  #advanceTo(atMillis: number): void {
    if (atMillis <= this.#sinceMillis) return;
    this.#area += this.#value * (atMillis - this.#sinceMillis);
    this.#sinceMillis = atMillis;
  }
}
