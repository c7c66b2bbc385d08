import type { Job } from './job.ts';

const mutatingMethods = ['sort', 'reverse', 'shift', 'unshift', 'push', 'pop', 'splice'];

/** The waiting jobs in queue order. Policies read the array itself, because a copy per pass would be too slow. */
export class PendingJobs {
  readonly #jobs: Job[] = [];
  readonly #order: ((a: Job, b: Job) => number) | undefined;

  /** `onModified` must throw. It is called in place of the array methods that would corrupt the queue. */
  constructor(order: ((a: Job, b: Job) => number) | undefined, onModified: (method: string) => never) {
    this.#order = order;
    for (const method of mutatingMethods)
      Object.defineProperty(this.#jobs, method, { value: () => onModified(method) });
  }

  get jobs(): readonly Job[] {
    return this.#jobs;
  }

  add(job: Job): void {
    const jobs = this.#jobs;
    let [low, high] = [0, jobs.length];
    if (high === 0 || !this.#isBefore(job, jobs[high - 1]!)) {
      jobs[high] = job;
      return;
    }
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#isBefore(job, jobs[middle]!)) high = middle;
      else low = middle + 1;
    }
    Array.prototype.splice.call(jobs, low, 0, job);
  }

  /** Does nothing if the job is not in the queue. */
  remove(job: Job): void {
    const index = this.#jobs.indexOf(job);
    if (index === 0) Array.prototype.shift.call(this.#jobs);
    else if (index > 0) Array.prototype.splice.call(this.#jobs, index, 1);
  }

  #isBefore(a: Job, b: Job): boolean {
    return (this.#order?.(a, b) || a.submitMillis - b.submitMillis || a.sequence - b.sequence) < 0;
  }
}
