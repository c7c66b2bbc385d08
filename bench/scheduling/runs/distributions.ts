import type { JobRecord } from '../replay/metrics.ts';

/** How waiting and completion times are distributed in one run. Its size does not grow with the jobs. */
export interface Distributions {
  readonly wait: Histogram;
  readonly jct: Histogram;
  /** By size class: 0 for none of the resource, and otherwise the size rounded up to a power of two. */
  readonly byCpus: readonly JobGroup<number>[];
  readonly byGpus: readonly JobGroup<number>[];
  /** The tenants with the most jobs. */
  readonly byTenant: readonly JobGroup<string>[];
  readonly all: JobTotals;
}

/** Logarithmic bins in ascending order, each with the largest value in it. Zero has a bin of its own. */
export type Histogram = readonly (readonly [seconds: number, count: number])[];

export interface JobTotals {
  jobs: number;
  started: number;
  completed: number;
  /** The sum over the started jobs. */
  waitSeconds: number;
  /** The sum over the completed jobs. */
  jctSeconds: number;
}

export interface JobGroup<Key> extends JobTotals {
  readonly key: Key;
}

const binsPerDecade = 50;
const tenantsMax = 40;

export function distributionsOf(jobs: readonly JobRecord[]): Distributions {
  const [wait, jct] = [new HistogramBuilder(), new HistogramBuilder()];
  for (const { startMillis, endMillis, submitMillis, waitMillis } of jobs) {
    if (startMillis !== null) wait.add(waitMillis / 1000, 1);
    if (endMillis !== null) jct.add((endMillis - submitMillis) / 1000, 1);
  }
  return {
    wait: wait.bins(),
    jct: jct.bins(),
    byCpus: groupJobs(jobs, ({ cpus }) => sizeClassOf(cpus)),
    byGpus: groupJobs(jobs, ({ gpus }) => sizeClassOf(gpus)),
    byTenant: groupJobs(jobs, ({ tenant }) => tenant)
      .toSorted((a, b) => b.jobs - a.jobs)
      .slice(0, tenantsMax),
    all: groupJobs(jobs, () => 0)[0] ?? emptyTotals(),
  };
}

export function mergeHistograms(histograms: readonly Histogram[]): Histogram {
  const merged = new HistogramBuilder();
  for (const histogram of histograms) for (const [seconds, count] of histogram) merged.add(seconds, count);
  return merged.bins();
}

class HistogramBuilder {
  readonly #bins = new Map<number, [seconds: number, count: number]>();

  add(seconds: number, count: number): void {
    const index = Math.ceil(Math.log10(Math.max(0, seconds)) * binsPerDecade);
    const bin = this.#bins.get(index);
    if (bin === undefined) {
      this.#bins.set(index, [seconds, count]);
    } else {
      bin[0] = Math.max(bin[0], seconds);
      bin[1] += count;
    }
  }

  bins(): Histogram {
    return [...this.#bins.values()].toSorted((a, b) => a[0] - b[0]);
  }
}

function sizeClassOf(size: number): number {
  return size === 0 ? 0 : 2 ** Math.ceil(Math.log2(Math.max(1, size)));
}

function emptyTotals(): JobTotals {
  return { jobs: 0, started: 0, completed: 0, waitSeconds: 0, jctSeconds: 0 };
}

function groupJobs<Key>(jobs: readonly JobRecord[], keyOf: (job: JobRecord) => Key): JobGroup<Key>[] {
  const groups = new Map<Key, JobGroup<Key>>();
  for (const job of jobs) {
    const key = keyOf(job);
    const group = groups.getOrInsertComputed(key, () => ({ key, ...emptyTotals() }));
    group.jobs++;
    if (job.startMillis !== null) {
      group.started++;
      group.waitSeconds += job.waitMillis / 1000;
    }
    if (job.endMillis !== null) {
      group.completed++;
      group.jctSeconds += (job.endMillis - job.submitMillis) / 1000;
    }
  }
  return [...groups.values()];
}
