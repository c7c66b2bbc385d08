/** One row of the results table. A row without a target is informational. */
export interface Row {
  readonly id: string;
  readonly title: string;
  readonly unit: string;
  readonly atLeast?: number;
  readonly atMost?: number;
}

/** Measured values by row ID. */
export type Figures = Readonly<Record<string, number>>;

export interface BenchCase {
  readonly name: string;
  readonly rows: readonly Row[];
  /**
   * Runs the case. With `quick`, it runs only part of the workload, as a smoke test. `seeds` is the value of
   * --seeds.
   */
  readonly measure: (quick: boolean, seeds: number | undefined) => Promise<Figures>;
}
