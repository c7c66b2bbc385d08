import type { Job } from './trace.ts';

/** Holds each job back until the jobs that it depends on have completed. Jobs are identified by their index. */
export class Dependencies {
  readonly #dependents = new Map<number, number[]>();
  /** For each job with dependencies: those that have not completed, plus one until its submission time. */
  readonly #obstacles = new Map<number, number>();

  constructor(jobs: readonly Job[]) {
    for (const [index, { after }] of jobs.entries()) {
      if (after === undefined) continue;
      this.#obstacles.set(index, after.length + 1);
      for (const other of after) {
        this.#dependents.getOrInsert(other, []).push(index);
      }
    }
  }

  /** Records that the job's submission time has come. Reports whether it can be queued now. */
  arrive(index: number): boolean {
    return this.#removeObstacle(index);
  }

  /** Records a completion. Returns the jobs that can be queued because of it. */
  complete(index: number): readonly number[] {
    return this.#dependents.get(index)?.filter((other) => this.#removeObstacle(other)) ?? [];
  }

  /** Returns the jobs that have dependencies and were not released. */
  held(): readonly number[] {
    return [...this.#obstacles.keys()];
  }

  #removeObstacle(index: number): boolean {
    const left = (this.#obstacles.get(index) ?? 1) - 1;
    if (left === 0) this.#obstacles.delete(index);
    else this.#obstacles.set(index, left);
    return left === 0;
  }
}
