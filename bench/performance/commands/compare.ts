/** Measures a case, and decides which of its commands have become more expensive than in a baseline. */

import type { CaseRun, Usage } from './run-case.ts';

export interface Comparison {
  readonly name: string;
  readonly usage: Usage;
  /** Undefined without a baseline, or if it cannot run the command. */
  readonly baseline: Usage | undefined;
  readonly losses: readonly Resource[];
}

type Resource = 'cpuSeconds' | 'megabytes';
type Run = () => Promise<CaseRun>;

const ratioMax = 1.2;
/** Smaller differences are ignored. GNU time counts in steps of 10 ms, and V8 doubles its young generation in one step. */
const resolutions: Readonly<Record<Resource, number>> = { cpuSeconds: 0.05, megabytes: 40 };
/** On a shared host, the CPU time of the same run varies by up to half, and stays high for minutes. */
const runsMax = 6;

/** A loss counts only if it remains after the repetitions. Each figure of both builds is the lowest of its runs. */
export async function compareCase(runOwn: Run, runBaseline: Run | undefined): Promise<readonly Comparison[]> {
  const [own, baseline]: [CaseRun[], CaseRun[]] = [[], []];
  for (;;) {
    if (runBaseline !== undefined) baseline.push(await runBaseline());
    const run = await runOwn();
    if (run.failure !== undefined) throw new Error(run.failure);
    own.push(run);
    const rows = Array.from(run.usages.keys(), (name) =>
      compare(name, lowest(own, name)!, lowest(baseline, name)),
    );
    if (own.length === runsMax || rows.every(({ losses }) => losses.length === 0)) return rows;
  }
}

function lowest(runs: readonly CaseRun[], name: string): Usage | undefined {
  const usages = runs.flatMap((run) => run.usages.get(name) ?? []);
  if (usages.length === 0) return undefined;
  const min = (key: keyof Usage): number => Math.min(...usages.map((usage) => usage[key]));
  return { cpuSeconds: min('cpuSeconds'), wallSeconds: min('wallSeconds'), megabytes: min('megabytes') };
}

function compare(name: string, usage: Usage, baseline: Usage | undefined): Comparison {
  const losses = (['cpuSeconds', 'megabytes'] as const).filter(
    (key) =>
      baseline !== undefined &&
      usage[key] > ratioMax * baseline[key] &&
      usage[key] - baseline[key] > resolutions[key],
  );
  return { name, usage, baseline, losses };
}
