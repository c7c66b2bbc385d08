/** Compares this build with that of `--baseline`. */

import { resolve } from 'node:path';

import { median } from '../../scheduling/statistics/summary.ts';
import type { BenchOptions, Figure } from './bench-case.ts';

/** Returns the command that runs the baseline, if there is one. */
export function baselineCommand({ baseline }: BenchOptions): readonly string[] | undefined {
  return baseline === undefined ? undefined : [process.execPath, resolve(baseline)];
}

/** Returns `figure`, followed by the baseline's values and the ratio of the medians if there are any. */
export function compared(figure: Figure, baseline: readonly number[] = []): Figure[] {
  if (baseline.length === 0) return [figure];
  return [
    figure,
    { title: `${figure.title}: baseline`, values: baseline },
    { title: `${figure.title}: ratio`, values: [median(figure.values) / median(baseline)] },
  ];
}
