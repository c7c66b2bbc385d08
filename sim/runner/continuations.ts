import type { RunOptions, TimedReport } from './scenario-run.ts';

/** How many of the continuations that were reseeded at `atMillis` failed. */
export interface FailureRate {
  readonly atMillis: number;
  readonly failed: number;
  readonly of: number;
}

/**
 * Locates the time at which a run's failure became inevitable. It divides the run up to its first violation
 * into `intervals` equal parts, and at each boundary runs `continuations` copies that are reseeded there.
 *
 * A continuation counts as failed if it violates the same checker, or any checker if `original` passed.
 */
export async function* failureRates(
  run: (options: RunOptions) => Promise<TimedReport>,
  original: TimedReport,
  { continuations, intervals }: { readonly continuations: number; readonly intervals: number },
): AsyncGenerator<FailureRate> {
  const { seed } = original;
  const [first] = original.violations;
  const endMillis = first?.atMillis ?? original.simulatedMillis;
  for (let i = 0; i <= intervals; i++) {
    const atMillis = (endMillis * i) / intervals;
    let failed = 0;
    for (let n = 1; n <= continuations; n++) {
      const reseed = { atMillis, seed: (seed % 2 ** 32) * 1_000_003 + n };
      const { violations } = await run({ seed, reseed });
      if (violations.some(({ checker }) => first === undefined || checker === first.checker)) failed++;
    }
    yield { atMillis, failed, of: continuations };
  }
}
