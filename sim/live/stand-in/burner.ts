/**
 * Uses real CPU time, so that the kernel decides how long work takes.
 *
 * Invariants:
 * - Work is measured in the CPU time of the process, and so makes no progress while the process is throttled.
 * - The jobs share that time equally, as threads would, but together they use at most one CPU.
 * - The time for HTTP counts towards the jobs, because a request's cost includes it.
 */

/** The event loop runs between slices, and accepts one connection each time. */
const sliceMillis = 0.5;
/** More time than this between two slices was not spent on the jobs, but for example on the start of Node.js. */
const overheadMillisMax = 2;

function cpuMillis(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export class Burner {
  readonly #jobs = new Set<{ leftMillis: number; readonly done: () => void }>();
  #countedMillis = 0;
  #isScheduled = false;

  /** Calls `done` when a new job has had this much CPU time. */
  work(millis: number, done: () => void): void {
    if (millis === 0) return queueMicrotask(done);
    this.#jobs.add({ leftMillis: millis, done });
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#jobs.size === 0) return;
    this.#isScheduled = true;
    setImmediate(() => this.#runSlice());
  }

  #runSlice(): void {
    const startMillis = cpuMillis();
    const fromMillis = Math.max(this.#countedMillis, startMillis - overheadMillisMax);
    do this.#countedMillis = cpuMillis();
    while (this.#countedMillis < startMillis + sliceMillis);
    const jobs = [...this.#jobs];
    for (const job of jobs) {
      job.leftMillis -= (this.#countedMillis - fromMillis) / jobs.length;
      if (job.leftMillis > 0) continue;
      this.#jobs.delete(job);
      job.done();
    }
    this.#isScheduled = false;
    this.#schedule();
  }
}
