import type { Distributions, JobGroup, JobTotals } from '../../runs/distributions.ts';
import type { RunResult } from '../../runs/task.ts';
import { estimateOf, type Estimate } from '../../statistics/estimate.ts';
import { meanOf } from '../../statistics/summary.ts';
import { intervalsCaption, metricTitle, type Figure } from '../figure.ts';
import { categoryAxis, fittingAxis } from '../svg/axis.ts';
import { renderDotChart } from '../svg/dot-chart.ts';
import { renderLineChart } from '../svg/line-chart.ts';
import { distributionsByPolicy, jobTimes, type JobTime, type PolicyDistributions } from './job-times.ts';

const tenantsShownMax = 8;

/** Returns the mean completion time and wait by job size and by tenant, where there is more than one. */
export function breakdownFigures(runs: readonly RunResult[]): readonly Figure[] {
  return [bySize, byTenant].flatMap((breakDown) =>
    jobTimes.flatMap((time) => breakDown(distributionsByPolicy(runs, time), time) ?? []),
  );
}

function bySize(policies: readonly PolicyDistributions[], time: JobTime): Figure | undefined {
  const gpuClasses = jobsByKey(policies, ({ byGpus }) => byGpus);
  const jobs = [...gpuClasses.values()].reduce((sum, count) => sum + count, 0);
  const usesGpus = gpuClasses.size > 1 && (gpuClasses.get(0) ?? 0) < jobs / 2;
  const unit = usesGpus ? 'GPUs' : 'CPUs';
  const groupsOf = ({ byCpus, byGpus }: Distributions): Distributions['byCpus'] =>
    usesGpus ? byGpus : byCpus;
  const sizes = [...jobsByKey(policies, groupsOf).keys()].toSorted((a, b) => a - b);
  if (sizes.length < 2) return undefined;
  const cells = policies.map(({ policy, bySeed }) =>
    sizes.flatMap((size, x) => {
      const totals = bySeed.flatMap((each) => groupsOf(each).filter(({ key }) => key === size));
      return { x, row: { policy, [`${unit.toLowerCase()}UpTo`]: size, ...groupMean(totals, time) } };
    }),
  );
  const rows = cells.flat().map(({ row }) => row);
  const yTitle = metricTitle({ name: time.name, unit: 's' });
  return {
    name: `${time.name}-by-size`,
    caption: `Mean ${time.title.toLowerCase()} by job size.${intervalsCaption(rows)}`,
    svg: renderLineChart({
      title: `${yTitle} by job size`,
      xTitle: `Job size (${unit}, rounded up)`,
      yTitle,
      xAxis: categoryAxis(sizes.map(String)),
      yAxis: fittingAxis(rows.filter(hasMean)),
      shape: 'points',
      lines: policies.map(({ label }, i) => ({
        label,
        points: cells[i]!.flatMap(({ x, row }) =>
          hasMean(row) ? { x, y: row.mean, from: row.from, to: row.to } : [],
        ),
      })),
    }),
    rows,
  };
}

function byTenant(policies: readonly PolicyDistributions[], time: JobTime): Figure | undefined {
  const tenants = [...jobsByKey(policies, (each) => each.byTenant)]
    .toSorted((a, b) => b[1] - a[1])
    .map(([name]) => name);
  if (tenants.length < 2) return undefined;
  const shown = tenants.slice(0, tenantsShownMax);
  const groups = shown.map((tenant) => ({
    tenant,
    totalsOf: (each: Distributions): readonly JobTotals[] =>
      each.byTenant.filter(({ key }) => key === tenant),
  }));
  if (tenants.length > shown.length)
    groups.push({ tenant: '(all others)', totalsOf: (each) => otherTenants(each, shown) });
  const cells = groups.map(({ tenant, totalsOf }) =>
    policies.map(({ policy, bySeed }) => ({ policy, tenant, ...groupMean(bySeed.flatMap(totalsOf), time) })),
  );
  const xTitle = metricTitle({ name: time.name, unit: 's' });
  return {
    name: `${time.name}-by-tenant`,
    caption: `Mean ${time.title.toLowerCase()} by tenant, in descending order of their numbers of jobs.${intervalsCaption(cells.flat())}`,
    svg: renderDotChart({
      title: `${xTitle} by tenant`,
      xTitle,
      yTitle: 'Tenant',
      rows: groups.map(({ tenant }, i) => ({
        label: tenant,
        dots: cells[i]!.flatMap((estimate, series) => (hasMean(estimate) ? { series, estimate } : [])),
      })),
      legend: policies.map(({ label }) => label),
    }),
    rows: cells.flat(),
  };
}

function otherTenants(
  { all, byTenant: groups }: Distributions,
  shown: readonly string[],
): readonly JobTotals[] {
  const rest = { ...all };
  for (const group of groups.filter(({ key }) => shown.includes(key)))
    for (const field of Object.keys(rest).filter((name) => name !== 'key') as (keyof JobTotals)[])
      rest[field] = Math.max(0, rest[field] - group[field]);
  return rest.jobs === 0 ? [] : [rest];
}

/** Counts the jobs of each group over all runs. */
function jobsByKey<Key>(
  policies: readonly PolicyDistributions[],
  groupsOf: (distributions: Distributions) => readonly JobGroup<Key>[],
): ReadonlyMap<Key, number> {
  const counts = new Map<Key, number>();
  for (const { key, jobs } of policies.flatMap(({ bySeed }) => bySeed.flatMap(groupsOf)))
    counts.set(key, (counts.get(key) ?? 0) + jobs);
  return counts;
}

/** `mean` is null if no job of the group has the time. Job counts are per run. */
type GroupMean = Omit<Estimate, 'mean'> & { mean: number | null; jobs: number; excludedJobs: number };

/** `bySeed` has the group's totals in each run that has such jobs. */
function groupMean(bySeed: readonly JobTotals[], { covers, sum }: JobTime): GroupMean {
  const means = bySeed.flatMap((totals) => (totals[covers] === 0 ? [] : totals[sum] / totals[covers]));
  return {
    ...(means.length === 0 ? { mean: null, from: null, to: null, samples: 0 } : estimateOf(means)),
    jobs: meanOf(bySeed.map(({ jobs }) => jobs)) || 0,
    excludedJobs: meanOf(bySeed.map((totals) => totals.jobs - totals[covers])) || 0,
  };
}

function hasMean<T extends GroupMean>(group: T): group is T & { mean: number } {
  return group.mean !== null;
}
