import type { Baseline, Consumer } from './ranking.ts';
import type { Reading } from './signals.ts';

/** Baselines differ by at least this part of the threshold, so there are at most 17 below twice the threshold. */
const stepShare = 1 / 8;
/** Without a shortage, the pods are measured again once this part of what was available is taken or freed. */
const changeShare = 1 / 10;

interface Sample extends Omit<Baseline, 'ageMillis'> {
  readonly atMillis: number;
}

/**
 * Records who used one resource on its way from plenty to short, so that the ranking can find the cause of a shortage,
 * however slowly it arose. Measuring pods is expensive, so a node whose usage is steady measures none.
 */
export class UsageHistory {
  /** The last sample with twice the threshold available, followed by one for each step down. */
  #steps: readonly Sample[] = [];
  #previous: Sample | undefined;
  #firstAvailable: number | undefined;

  /** Reports whether the pods must be measured. If `needsFirst`, that is so until a measurement has found a pod. */
  isDue({ available, threshold }: Reading, needsFirst: boolean): boolean {
    if (needsFirst && (this.#previous?.usage.size ?? 0) === 0) return true;
    const before = this.#previous?.available ?? (this.#firstAvailable ??= available);
    return Math.abs(available - before) > Math.max(threshold * stepShare, before * changeShare);
  }

  /** Records that the previous measurement is still valid. */
  confirm(nowMillis: number): void {
    this.#previous &&= { ...this.#previous, atMillis: nowMillis };
  }

  /** Records a measurement, and returns the earlier ones, oldest first. */
  record(
    { available, threshold }: Reading,
    consumers: readonly Consumer[],
    nowMillis: number,
  ): readonly Baseline[] {
    const earlier = this.#previous === undefined ? [] : [...this.#steps, this.#previous];
    const usage = new Map(consumers.map(({ key, unbounded }) => [key, unbounded]));
    this.#previous = { atMillis: nowMillis, available, usage };
    const higher = available >= 2 * threshold ? [] : this.#steps.filter((each) => each.available > available);
    const isStep = (higher.at(-1)?.available ?? Infinity) - available >= threshold * stepShare;
    this.#steps = isStep ? [...higher, this.#previous] : higher;
    return earlier.map(({ atMillis, ...sample }) => ({ ...sample, ageMillis: nowMillis - atMillis }));
  }
}
