/**
 * A step function of time. Each value lasts from its time until the next one, and the last has no end. Times
 * increase strictly. Only `at` distinguishes the time before the first value: the other methods extend that value.
 */

import { partitionPoint } from '../../../src/base/lists.ts';
import type { SeriesStep } from '../../../src/scheduler/jobs/queue-policy.ts';

export class Steps {
  readonly times: readonly number[];
  readonly values: readonly number[];
  /** The integral from the first time to each time. */
  readonly #areas = [0];

  /** A constant has the single time -Infinity. */
  constructor(times: readonly number[], values: readonly number[]) {
    this.times = times;
    this.values = values;
    for (let i = 1; i < times.length; i++)
      this.#areas.push(this.#areas[i - 1]! + values[i - 1]! * (times[i]! - times[i - 1]!));
  }

  at(millis: number): number | undefined {
    return this.values[lastIndexUpTo(this.times, millis)];
  }

  /** Returns the integral in value-milliseconds. */
  integral(fromMillis: number, toMillis: number): number {
    if (this.values.length === 1) return this.values[0]! * (toMillis - fromMillis);
    return this.#areaUntil(toMillis) - this.#areaUntil(fromMillis);
  }

  /** Returns the steps that overlap the period, cut to it. */
  between(fromMillis: number, toMillis: number): SeriesStep[] {
    const steps: SeriesStep[] = [];
    for (let i = Math.max(0, lastIndexUpTo(this.times, fromMillis)), at = fromMillis; at < toMillis; i++) {
      const end = Math.min(toMillis, this.times[i + 1] ?? Infinity);
      steps.push({ fromMillis: at, toMillis: end, value: this.values[i]! });
      at = end;
    }
    return steps;
  }

  /** Returns the times at which the value differs from the one before. */
  changeTimes(): number[] {
    return this.times.filter((_, i) => this.values[i] !== this.values[i - 1]);
  }

  #areaUntil(millis: number): number {
    const i = Math.max(0, lastIndexUpTo(this.times, millis));
    return this.#areas[i]! + this.values[i]! * (millis - this.times[i]!);
  }
}

export function constant(value: number): Steps {
  return new Steps([-Infinity], [value]);
}

/** Returns the index of the last of the sorted times that is not after `millis`, or -1. */
export function lastIndexUpTo(times: readonly number[], millis: number): number {
  return partitionPoint(times, (time) => time <= millis) - 1;
}
