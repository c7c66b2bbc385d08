/** The largest suites run a sample of their cases. */
import { findSample, readHistory } from './ci/history.ts';

/** With DRYDOCK_THOROUGH=1, the suites run all their cases. */
export const isThorough = process.env['DRYDOCK_THOROUGH'] !== undefined;

/** Selects the sample of every suite. vitest.config.ts passes it to the workers, so that one run has one number. */
export const sampleNumber = findSampleNumber(process.env['DRYDOCK_SAMPLE']);

export function findSampleNumber(override: string | undefined): number {
  if (!override) return findSample(readHistory());
  if (/^\d{1,15}$/.test(override)) return Number(override);
  throw new Error(`invalid DRYDOCK_SAMPLE "${override}": expected a whole number of at most 15 digits`);
}

/** Returns every `stride`-th case, counted cyclically from `first`. The size and the order do not depend on `first`. */
export function selectSample<T>(cases: readonly T[], stride: number, first: number): readonly T[] {
  const { length } = cases;
  return cases.filter((_, index) => ((index + length - (first % length)) % length) % stride === 0);
}

/** Returns one case in `stride`, rounded up, or all cases in thorough mode. No case may depend on another. */
export function shareOf<T>(cases: readonly T[], stride: number): readonly T[] {
  return isThorough ? cases : selectSample(cases, stride, sampleNumber);
}

/** Returns a list of one case, or all cases in thorough mode. */
export function oneOf<T>(cases: readonly T[]): readonly T[] {
  return shareOf(cases, cases.length);
}

/** Returns the `numRuns` of an expensive property test: `count` in thorough mode, and otherwise a fifth of it. */
export function propertyRuns(count: number): number {
  return isThorough ? count : Math.ceil(count / 5);
}

/** Returns the seeds from 1 to `last`. */
export function seedsUpTo(last: number): readonly number[] {
  return Array.from({ length: last }, (_, index) => index + 1);
}
