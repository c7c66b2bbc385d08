import type { ResultStore } from './result-store.ts';
import type { Sweep, SweepPoint, SweepRun } from './sweep.ts';

/**
 * The stored results of users' programs that may read what no key covers, such as the weights of a model. A sweep
 * computes them again. They stay stored until a new result shows that they are stale.
 */
export class UnverifiedResults<Point extends SweepPoint, Result extends object> {
  readonly #programs: Sweep<Point, Result>['programs'];
  readonly #store: ResultStore<Result>;
  /** The program of each stored run that has no new result yet. */
  readonly #runs = new Map<SweepRun<Point>, string>();

  constructor(
    { programs }: Sweep<Point, Result>,
    runs: readonly SweepRun<Point>[],
    store: ResultStore<Result>,
  ) {
    this.#programs = programs;
    this.#store = store;
    for (const run of runs) {
      const name = programs?.nameOf(run.point);
      if (name !== undefined && store.has(run.key)) this.#runs.set(run, name);
    }
  }

  get programs(): ReadonlySet<string> {
    return new Set(this.#runs.values());
  }

  has(run: SweepRun<Point>): boolean {
    return this.#runs.has(run);
  }

  /** If a new result differs, deletes the program's old ones, so that an interrupted sweep leaves no mixture. */
  compare(run: SweepRun<Point>, result: Result): void {
    const name = this.#runs.get(run);
    if (!this.#runs.delete(run)) return;
    const stored = this.#store.read(run.key);
    if (stored === undefined || this.#programs!.agree(run.point, stored, result)) return;
    for (const [other, program] of this.#runs) if (program === name) this.#store.delete(other.key);
  }
}
