/** The process that runs a Trial, given as JSON in its argument, and prints a TrialResult. */

import { writeSync } from 'node:fs';

import { must } from '../../src/base/assert.ts';
import type { TimedReport } from '../../sim/runner/scenario-run.ts';
import { cpuSeconds, runTrialSync, type Trial, type TrialResult } from './trial-process.ts';
import { sweepAny } from '../../sim/dispatch/sweep.ts';

/** The budget is also checked during a run, because a mutant may loop forever. */
const budgetCheckMillis = 250;

const trial = JSON.parse(must(process.argv[2])) as Trial;
const { source, firstSeed, lastSeed = Infinity, cpuSecondsMax, baseline } = trial;
const baselineFailures: number[] = [];
let seeds = 0;

function finish(failure?: TrialResult['failure']): never {
  const result: TrialResult = {
    seeds,
    cpuSeconds: cpuSeconds(),
    baselineFailures,
    ...(failure && { failure }),
  };
  writeSync(process.stdout.fd, JSON.stringify(result));
  process.exit(0);
}

function failsWithoutMutant(seed: number): boolean {
  if (baseline === undefined) return false;
  const rerun = { source, firstSeed: seed, lastSeed: seed, cpuSecondsMax };
  return runTrialSync(baseline, rerun).failure !== undefined;
}

function onReport({ seed, violations: [violation] }: TimedReport): void {
  seeds++;
  if (violation === undefined) return;
  if (failsWithoutMutant(seed)) baselineFailures.push(seed);
  else finish({ ...violation, seed });
}

setInterval(() => {
  if (cpuSeconds() >= cpuSecondsMax) finish();
}, budgetCheckMillis);

await sweepAny({
  source,
  seeds: { from: firstSeed, to: lastSeed, index: 0, of: 1 },
  jobs: 1,
  twice: false,
  millisMax: undefined,
  quiet: true,
  onReport,
});
finish();
