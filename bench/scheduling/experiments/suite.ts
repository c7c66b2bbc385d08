/**
 * A fixed set of generated workloads on which a policy is compared with the built-in ones.
 *
 * Invariants:
 * - A version always means the same traces, seeds, baselines and metrics. A test holds the traces against it.
 * - The seeds for tuning and those for the result have none in common.
 */

import type { PreemptionCost } from '../../../src/scheduler/jobs/queue-policy.ts';
import { meanFigures } from '../report/figures/mean-figures.ts';
import type { Section } from '../report/page.ts';
import { differencesTable, meansTable, significanceNotes, type Table } from '../report/tables.ts';
import type { RunResult } from '../runs/task.ts';
import { comparePolicies, selectMetrics, type Comparison } from '../statistics/comparison.ts';
import type { TraceSource } from '../traces/registry.ts';

export const suiteVersion = 1;
export const suiteBaselines = ['kube-default', 'best-fit', 'fgd', 'easy+best-fit'];

/** A job that lost its progress could be evicted forever by a policy that was written for services. */
export const suitePreemption: PreemptionCost = { progress: 'keep', overheadMillis: 10_000 };

/** Twelve seeds can show a difference as significant among 100 tests. */
const seedCount = 12;
const seedsFrom = (first: number): readonly number[] =>
  Array.from({ length: seedCount }, (_, i) => first + i);
/** The result seeds are large, so that runs of other commands are unlikely to have used them. */
export const suiteSeeds = { tuning: seedsFrom(1), result: seedsFrom(1_000_001) };

export interface SuiteWorkload {
  readonly name: string;
  readonly trace: TraceSource;
  readonly metrics: readonly string[];
}

export const suiteWorkloads: readonly SuiteWorkload[] = [
  {
    name: 'services',
    trace: { text: 'synthetic,services=40,service-load=0.5,duration=6h', cluster: '24x16c64g,zones=3' },
    metrics: ['nodes-used', 'preferences', 'skew', 'node-loss', 'traffic-in-node', 'unserved', 'evictions'],
  },
  {
    name: 'batch',
    trace: {
      text: 'synthetic,jobs=2000,runs=pareto,gangs=0.1,estimates=2',
      cluster: '24x32c128g',
      load: 0.9,
    },
    metrics: ['wait', 'wait-p99', 'slowdown', 'cpu'],
  },
  {
    name: 'gpus',
    trace: { text: 'synthetic,jobs=2000,gpu-jobs=0.85,estimates=2', cluster: '24x64c512g8gpu', load: 0.95 },
    metrics: ['wait', 'wait-p99', 'gpu', 'fragmented'],
  },
  {
    name: 'mix',
    trace: {
      text: 'synthetic,services=20,service-load=0.4,duration=30m,jobs=1500,load=0.5,estimates=2',
      cluster: '24x32c128g,zones=3',
    },
    metrics: ['wait', 'nodes-used', 'node-loss', 'unserved', 'evictions'],
  },
];

export interface WorkloadResult extends SuiteWorkload {
  readonly comparison: Comparison;
}

export function compareWorkload(workload: SuiteWorkload, runs: readonly RunResult[]): WorkloadResult {
  return { ...workload, comparison: comparePolicies(runs, selectMetrics(runs, workload.metrics)) };
}

/** Returns the means of all workloads. An asterisk marks a significant difference from the first policy. */
export function suiteTable(results: readonly WorkloadResult[]): Table {
  const rows = results.flatMap(({ name, comparison }) => {
    const { policies, means, differences } = comparison;
    const metrics = [...new Set(means.map(({ metric }) => metric))];
    const isSignificant = (row: number, column: number): boolean =>
      differences.some(
        ({ metric, policy, significant }) =>
          significant && metric === metrics[row] && policy === policies[column]!.policy,
      );
    return meansTable(comparison).rows.map(([label, ...cells], row) => [
      `${name}: ${label}`,
      ...cells.map((cell, column) => (isSignificant(row, column) ? `${cell} *` : cell)),
    ]);
  });
  return { head: meansTable(results[0]!.comparison).head, rows };
}

/** Returns the part of the report on one workload. */
export function workloadSection({ name, trace, metrics, comparison }: WorkloadResult): Section {
  const baseline = comparison.policies[0]!.policy;
  const load = trace.load === undefined ? '' : ` --load ${trace.load}`;
  return {
    title: `${name}: differences from ${baseline}`,
    table: differencesTable(comparison, baseline),
    notes: [
      `--trace ${trace.text} --cluster ${trace.cluster}${load} --preemption ${suitePreemption.progress} --preemption-overhead ${suitePreemption.overheadMillis / 1000}`,
      ...significanceNotes(comparison),
    ],
    figures: meanFigures(comparison, selectMetrics([], metrics)).map((figure) => ({
      ...figure,
      name: `${name}-${figure.name}`,
    })),
  };
}
