/** Counts the requests and attempts of a client with a rate over time, with the longest wait for a response. */

import type { LoadSeries } from '../../cluster/service-report.ts';

const lengthMax = 240;
const intervalMillisMin = 1000;

export class LoadRecorder {
  #intervalMillis = intervalMillisMin;
  #requests: number[] = [];
  #attempts: number[] = [];
  #waitMillis: number[] = [];

  attempted(nowMillis: number, isRetry: boolean): void {
    const index = this.#indexOf(nowMillis);
    this.#attempts[index]!++;
    if (!isRetry) this.#requests[index]!++;
  }

  responded(nowMillis: number, waitMillis: number): void {
    const index = this.#indexOf(nowMillis);
    this.#waitMillis[index] = Math.max(this.#waitMillis[index]!, Math.round(waitMillis));
  }

  /** Returns a copy, because the client's requests go on. */
  series(timeoutMillis: number): LoadSeries {
    return {
      intervalMillis: this.#intervalMillis,
      requests: [...this.#requests],
      attempts: [...this.#attempts],
      waitMillis: [...this.#waitMillis],
      timeoutMillis,
    };
  }

  #indexOf(nowMillis: number): number {
    while (nowMillis >= this.#intervalMillis * lengthMax) {
      this.#intervalMillis *= 2;
      this.#requests = paired(this.#requests);
      this.#attempts = paired(this.#attempts);
      this.#waitMillis = paired(this.#waitMillis, Math.max);
    }
    const index = Math.floor(nowMillis / this.#intervalMillis);
    while (this.#requests.length <= index)
      for (const values of [this.#requests, this.#attempts, this.#waitMillis]) values.push(0);
    return index;
  }
}

/** Halves a series by combining neighbouring values, by default into their sum. */
export function paired(values: readonly number[], combine = (a: number, b: number) => a + b): number[] {
  return Array.from({ length: Math.ceil(values.length / 2) }, (_, i) =>
    combine(values[2 * i]!, values[2 * i + 1] ?? 0),
  );
}
