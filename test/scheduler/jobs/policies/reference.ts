import type { JobInfo } from '../../../../src/scheduler/jobs/queue-policy.ts';
import type { TestJob } from './run-jobs.ts';

/** The textbook algorithms on interchangeable processors, simulated second by second. */

interface PoolJob {
  readonly at: number;
  readonly run: number;
  readonly estimate: number;
  readonly size: number;
  start?: number;
}

const sum = (jobs: readonly PoolJob[]): number => jobs.reduce((total, { size }) => total + size, 0);

function poolJobs(jobs: readonly TestJob[]): PoolJob[] {
  return jobs.map(({ at = 0, run, estimate, pods = 1 }) => ({
    at,
    run,
    estimate: estimate ?? run,
    size: pods,
  }));
}

/** Returns the start times under EASY. */
export function easyStarts(trace: readonly TestJob[], processors: number, shortestFirst: boolean): number[] {
  const jobs = poolJobs(trace);
  for (let now = 0; jobs.some(({ start }) => start === undefined); now++) {
    if (!jobs.some(({ at, start = Infinity, run }) => at === now || start + run === now)) continue;
    const running = () => jobs.filter(({ start = Infinity, run }) => start <= now && now < start + run);
    const free = () => processors - sum(running());
    const queue = jobs.filter(({ at, start }) => at <= now && start === undefined);
    while (queue.length > 0 && queue[0]!.size <= free()) queue.shift()!.start = now;
    const head = queue.shift();
    if (head === undefined) continue;
    const freeAt = (time: number) =>
      processors - sum(running().filter((job) => job.start! + job.estimate > time));
    let shadow = now;
    while (freeAt(shadow) < head.size) shadow++;
    let extra = freeAt(shadow) - head.size;
    for (const job of shortestFirst ? queue.toSorted((a, b) => a.estimate - b.estimate) : queue) {
      const endsInTime = now + job.estimate <= shadow;
      if (job.size > free() || (!endsInTime && job.size > extra)) continue;
      job.start = now;
      if (!endsInTime) extra -= job.size;
    }
  }
  return jobs.map(({ start }) => start!);
}

/** Returns the start times under conservative backfilling. */
export function conservativeStarts(trace: readonly TestJob[], processors: number): number[] {
  const jobs = poolJobs(trace);
  for (let now = 0; jobs.some(({ start = Infinity }) => start >= now); now++) {
    const hasEnded = ({ start = Infinity, run }: PoolJob) => start + run <= now;
    const place = (job: PoolJob): void => {
      const others = jobs.filter((other) => other !== job && other.start !== undefined && !hasEnded(other));
      let start = now;
      for (let time = now; time < start + job.estimate; time++) {
        const used = sum(
          others.filter((other) => other.start! <= time && time < other.start! + other.estimate),
        );
        if (used + job.size > processors) start = time + 1;
      }
      job.start = start;
    };
    if (jobs.some(({ start = Infinity, run }) => start + run === now))
      for (const job of jobs) if (job.start! > now) place(job);
    for (const job of jobs) if (job.at === now) place(job);
  }
  return jobs.map(({ start }) => start!);
}

/** Returns the end times if, at each event, the processors go to the jobs with the least remaining time × weight. */
export function shortestRemainingEnds(
  trace: readonly TestJob[],
  processors: number,
  weighted: boolean,
): number[] {
  const jobs = poolJobs(trace).map((job) => ({ ...job, left: job.run, end: Infinity }));
  const keyOf = ({ left, size }: (typeof jobs)[number]) => left * (weighted ? size : 1);
  let running: typeof jobs = [];
  for (let now = 0; jobs.some(({ left }) => left > 0); now++) {
    if (jobs.some(({ at, end }) => at === now || end === now)) {
      const before = running;
      const ranked = jobs
        .filter(({ at, left }) => at <= now && left > 0)
        .toSorted((a, b) => keyOf(a) - keyOf(b) || Number(before.includes(b)) - Number(before.includes(a)));
      running = [];
      for (const job of ranked) if (sum(running) + job.size <= processors) running.push(job);
    }
    for (const job of running) if (--job.left === 0) job.end = now + 1;
  }
  return jobs.map(({ end }) => end);
}

/** Reports whether the job fits `gpuCluster` beside the others, which are running. */
export function fitsBeside(job: JobInfo, others: readonly JobInfo[]): boolean {
  let room = 0;
  for (const node of ['node-0-00000', 'node-0-00001', 'node-0-00002']) {
    const roomIn = (resource: 'cpus' | 'gpus', capacity: number): number => {
      const perPod = ({ size, podCount }: JobInfo) => size[resource] / podCount;
      let free = capacity;
      for (const other of others)
        free -= perPod(other) * (other.placement.find((part) => part.node === node)?.podCount ?? 0);
      return perPod(job) === 0 ? Infinity : Math.floor(free / perPod(job));
    };
    room += Math.min(roomIn('cpus', 8), roomIn('gpus', 4));
  }
  return room >= job.podCount;
}
