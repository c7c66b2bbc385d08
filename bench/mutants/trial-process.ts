import { execFile, execFileSync } from 'node:child_process';
import { promisify } from 'node:util';

import type { Violation } from '../../sim/cluster/observations.ts';
import type { AnySource } from '../../sim/dispatch/source.ts';

/** A sweep that ends at its first failure. */
export interface Trial {
  readonly source: AnySource;
  readonly firstSeed: number;
  /** Without it, only the budget ends the sweep. */
  readonly lastSeed?: number;
  readonly cpuSecondsMax: number;
  /** The script of the unchanged simulator. A seed that also fails there is not counted as a failure. */
  readonly baseline?: string;
}

export interface TrialResult {
  /** The number of completed seeds. */
  readonly seeds: number;
  /** The CPU time of all threads, without that of the baseline. */
  readonly cpuSeconds: number;
  readonly failure?: Violation & { readonly seed: number };
  /** The seeds that fail with and without the mutant. */
  readonly baselineFailures: readonly number[];
}

/** Runs a trial in a process of its own, so that its CPU time can be measured. `script` is from bundle.ts. */
export async function runTrial(script: string, trial: Trial): Promise<TrialResult> {
  const { stdout } = await promisify(execFile)(process.execPath, [script, JSON.stringify(trial)]);
  return JSON.parse(stdout) as TrialResult;
}

/** Like `runTrial`, but blocks the calling thread. */
export function runTrialSync(script: string, trial: Trial): TrialResult {
  const stdout = execFileSync(process.execPath, [script, JSON.stringify(trial)], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
  return JSON.parse(stdout) as TrialResult;
}

/** Returns the CPU time of all threads of this process. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
