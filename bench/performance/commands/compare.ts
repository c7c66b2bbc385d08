/** Measures a case, and decides which of its commands have become more expensive than in a baseline. */

import { median } from '../../scheduling/statistics/summary.ts';
import { medianOf, type CaseRun, type Usage } from './run-case.ts';

export interface Comparison {
  readonly name: string;
  readonly usage: Usage;
  /** The medians of the pairs' ratios. Undefined without a baseline, or if the command failed in any of its runs. */
  readonly ratios: Readonly<Record<Resource, number>> | undefined;
  readonly losses: readonly Resource[];
}

type Resource = 'cpuSeconds' | 'megabytes';
type Run = () => Promise<CaseRun>;

const ratioMax = 1.2;
/** Smaller differences are ignored. GNU time counts in steps of 10 ms, and V8 doubles its young generation in one step. */
const resolutions: Readonly<Record<Resource, number>> = { cpuSeconds: 0.05, megabytes: 40 };
/** On a shared host, the CPU time of the same run varies by up to half, and stays high for minutes. */
export const pairCount = 7;

/** The builds alternate in going first, so that a drift of the machine's speed favours neither. */
export async function compareCase(runOwn: Run, runBaseline: Run | undefined): Promise<readonly Comparison[]> {
  const [own, baseline]: [CaseRun[], CaseRun[]] = [[], []];
  for (let pair = 0; pair < (runBaseline ? pairCount : 1); pair++) {
    if (runBaseline && pair % 2 === 0) baseline.push(await runBaseline());
    const run = await runOwn();
    if (run.failure !== undefined) throw new Error(run.failure);
    own.push(run);
    if (runBaseline && pair % 2 === 1) baseline.push(await runBaseline());
  }
  return Array.from(own[0]!.usages.keys(), (name) => {
    const usagesOf = (runs: readonly CaseRun[]) => runs.flatMap((run) => run.usages.get(name) ?? []);
    return compare(name, usagesOf(own), usagesOf(baseline));
  });
}

function compare(name: string, own: readonly Usage[], baseline: readonly Usage[]): Comparison {
  const usage = medianOf(own)!;
  if (baseline.length < own.length) return { name, usage, ratios: undefined, losses: [] };
  const ratioOf = (key: Resource): number => median(own.map((one, i) => one[key] / baseline[i]![key]));
  const differenceOf = (key: Resource): number => median(own.map((one, i) => one[key] - baseline[i]![key]));
  const ratios = { cpuSeconds: ratioOf('cpuSeconds'), megabytes: ratioOf('megabytes') };
  const losses = (['cpuSeconds', 'megabytes'] as const).filter(
    (key) => ratios[key] > ratioMax && differenceOf(key) > resolutions[key],
  );
  return { name, usage, ratios, losses };
}
