/** One row of the results table. */
export interface Row {
  readonly id: string;
  readonly title: string;
  readonly unit: string;
}

/** Measured values by row ID. A row without a value is left out. */
export type Figures = Readonly<Record<string, number>>;

export interface CaseOptions {
  /** The number of Deployments of a tested repository. */
  readonly size?: number;
  /** The drydock.js of a build to compare with. */
  readonly baseline?: string;
}

export interface BenchCase {
  readonly name: string;
  readonly rows: readonly Row[];
  /** Runs the case. With `quick`, it runs only part of the workload, as a smoke test. */
  readonly measure: (quick: boolean, options: CaseOptions) => Promise<Figures>;
}
