/** A token bucket rate limiter, which allows a burst and then a steady rate. */
export class TokenBucket {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #atMillis: number;

  constructor(burst: number, perSecond: number, nowMillis: number) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
    this.#atMillis = nowMillis;
  }

  /** Takes a token. Returns false if none is available. */
  take(nowMillis: number): boolean {
    this.#refill(nowMillis);
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  /** Returns the time until a token is available, or 0 if there is one now. */
  millisUntilToken(nowMillis: number): number {
    this.#refill(nowMillis);
    return Math.max(0, Math.ceil(((1 - this.#tokens) / this.#perSecond) * 1000));
  }

  #refill(nowMillis: number): void {
    const added = ((nowMillis - this.#atMillis) / 1000) * this.#perSecond;
    this.#tokens = Math.min(this.#burst, this.#tokens + added);
    this.#atMillis = nowMillis;
  }
}
