/** The inputs that produced a results directory. */
export interface Manifest {
  readonly command: string;
  readonly drydock: string;
  readonly node: string;
  readonly trace: string;
  /** The hash of the trace's files. Absent for a generated trace. */
  readonly traceSha256?: string | undefined;
  readonly nodes: number;
  readonly jobs: number;
  readonly policies: readonly string[];
  readonly seeds: readonly number[];
  readonly withFaults: boolean;
}
