import { Heap } from '../../../src/base/heap.ts';
import type { Job, Trace, TraceAccounting } from '../replay/trace.ts';
import { lifetimeMillis } from './intake.ts';
import { Capacity, offeredLoad, resourceNames, spanMillisOf, type ResourceName, type Sizes } from './load.ts';

/** The output of `drydock bench trace`. Times are in seconds, and sizes in cores, bytes and GPUs. */
export interface TraceDescription {
  readonly trace: string;
  readonly sha256: string | undefined;
  readonly nodes: number;
  readonly capacity: Sizes;
  readonly jobs: number;
  readonly services?: number;
  /** The time from the first to the last submission. */
  readonly spanSeconds: number;
  /** Absent if all jobs are submitted at once, or the nodes are unknown. */
  readonly offeredLoad: Sizes | undefined;
  readonly bottleneck: ResourceName | undefined;
  /** The highest demand as a fraction of capacity, if every job started when it was submitted. */
  readonly peakDemand: Sizes;
  /** The jobs that do not fit the empty cluster. They add nothing to the load. */
  readonly tooLarge: number;
  readonly neverEnding: number;
  readonly withoutEstimate: number;
  readonly longerThanEstimate: number;
  /** Sizes are totals over a job's pods. A distribution that no job has a value for is absent. */
  readonly distributions: Readonly<Record<DistributionName, Distribution | undefined>>;
  /** By descending share. */
  readonly tenants: readonly TenantShare[];
  readonly accounting: TraceAccounting | undefined;
}

export type DistributionName =
  | 'pods'
  | 'cpus'
  | 'memoryBytes'
  | 'gpus'
  | 'runSeconds'
  | 'estimateSeconds'
  | 'estimatePerRun'
  | 'interarrivalSeconds';

/** Percentiles are by nearest rank. */
type Distribution = Readonly<Record<'count' | 'min' | 'p50' | 'mean' | 'p90' | 'p99' | 'max', number>>;

interface TenantShare {
  readonly name: string;
  readonly jobs: number;
  /** The tenant's fraction of the work of the jobs that end, on the bottleneck resource or else on CPUs. */
  readonly share: number;
}

export function describeTrace(trace: Trace): TraceDescription {
  const { nodes, jobs } = trace;
  const capacity = new Capacity(nodes);
  const load = nodes.length === 0 ? undefined : offeredLoad(trace);
  const bottleneck = load && resourceNames.reduce((a, b) => (load[b] > load[a] ? b : a));
  const sizeOf = (job: Job, name: ResourceName): number => job.podCount * capacity.ofJob(job).size[name];
  const fitting = jobs.filter((job) => capacity.ofJob(job).fits);
  const count = (test: (job: Job) => boolean): number =>
    jobs.reduce((sum, job) => sum + Number(test(job)), 0);
  return {
    trace: trace.name,
    sha256: trace.sha256,
    nodes: nodes.length,
    capacity: capacity.total,
    jobs: jobs.length,
    ...(trace.services && { services: trace.services.length }),
    spanSeconds: spanMillisOf(jobs) / 1000,
    offeredLoad: load,
    bottleneck,
    peakDemand: peakDemand(fitting, capacity.total, sizeOf),
    tooLarge: nodes.length === 0 ? 0 : jobs.length - fitting.length,
    neverEnding: count((job) => lifetimeMillis(job) === Infinity),
    withoutEstimate: count((job) => job.estimateMillis === undefined),
    longerThanEstimate: count((job) => lifetimeMillis(job) > (job.estimateMillis ?? Infinity)),
    distributions: {
      pods: distribution(jobs, (job) => job.podCount),
      cpus: distribution(jobs, (job) => sizeOf(job, 'cpu')),
      memoryBytes: distribution(jobs, (job) => sizeOf(job, 'memory')),
      gpus: distribution(jobs, (job) => sizeOf(job, 'gpu')),
      runSeconds: distribution(jobs, (job) => lifetimeMillis(job) / 1000),
      estimateSeconds: distribution(jobs, (job) => (job.estimateMillis ?? NaN) / 1000),
      estimatePerRun: distribution(jobs, (job) => (job.estimateMillis ?? NaN) / lifetimeMillis(job)),
      interarrivalSeconds: distribution(
        jobs,
        (job, i) => (job.submitMillis - (jobs[i - 1]?.submitMillis ?? NaN)) / 1000,
      ),
    },
    tenants: tenantShares(jobs, (job) => sizeOf(job, bottleneck ?? 'cpu')),
    accounting: trace.accounting,
  };
}

/** Summarizes the finite values. */
function distribution(
  jobs: readonly Job[],
  valueOf: (job: Job, index: number) => number,
): Distribution | undefined {
  const buffer = new Float64Array(jobs.length);
  let count = 0;
  let sum = 0;
  jobs.forEach((job, i) => {
    const value = valueOf(job, i);
    if (!Number.isFinite(value)) return;
    buffer[count++] = value;
    sum += value;
  });
  if (count === 0) return undefined;
  const sorted = buffer.subarray(0, count).sort();
  const at = (percent: number): number => sorted[Math.max(0, Math.ceil((percent * count) / 100) - 1)]!;
  return { count, min: at(0), p50: at(50), mean: sum / count, p90: at(90), p99: at(99), max: at(100) };
}

function peakDemand(
  jobs: readonly Job[],
  total: Sizes,
  sizeOf: (job: Job, name: ResourceName) => number,
): Sizes {
  const endOf = (job: Job): number => job.submitMillis + lifetimeMillis(job);
  const running = new Heap<Job>((a, b) => endOf(a) < endOf(b));
  const demand = { cpu: 0, memory: 0, gpu: 0 };
  const peak = { ...demand };
  for (const job of jobs) {
    running.push(job);
    for (const name of resourceNames) demand[name] += sizeOf(job, name);
    while (running.size > 0 && endOf(running.peek()!) <= job.submitMillis) {
      const ended = running.pop();
      for (const name of resourceNames) demand[name] -= sizeOf(ended, name);
    }
    for (const name of resourceNames)
      if (total[name] > 0) peak[name] = Math.max(peak[name], demand[name] / total[name]);
  }
  return peak;
}

function tenantShares(jobs: readonly Job[], sizeOf: (job: Job) => number): readonly TenantShare[] {
  const tenants = new Map<string, { jobs: number; work: number }>();
  let total = 0;
  for (const job of jobs) {
    const lifetime = lifetimeMillis(job);
    const work = lifetime === Infinity ? 0 : lifetime * sizeOf(job);
    const tenant = tenants.get(job.tenant) ?? { jobs: 0, work: 0 };
    tenant.jobs++;
    tenant.work += work;
    total += work;
    tenants.set(job.tenant, tenant);
  }
  return [...tenants]
    .map(([name, each]) => ({ name, jobs: each.jobs, share: total === 0 ? 0 : each.work / total }))
    .toSorted((a, b) => b.share - a.share || b.jobs - a.jobs);
}
