import type { FailoverProfile } from '../../../src/cluster/timing.ts';

export interface BenchOptions {
  readonly failover: FailoverProfile;
  /** The duration of the idle CPU measurement. */
  readonly seconds: number;
  /** How often a case repeats a measurement that yields one value. */
  readonly rounds: number;
  /** The number of fake nodes in a large cluster. Each case has its own default. */
  readonly nodes?: number;
  /** The parts of the case `failover` to run, and their sizes. */
  readonly parts: readonly string[];
  readonly cuts: number;
  readonly busyLoops: number;
  readonly busySeconds: number;
  /** What the fake nodes watch: a key of `watchedPaths`. */
  readonly watch: string;
  /** The directory of Kubernetes' programs, with which one server is compared. */
  readonly kubernetes?: string;
  /** The drydock.js of a build to compare with. */
  readonly baseline?: string;
  /** The `--runtime` of the standard cluster's agents. */
  readonly runtime?: string;
}

export interface Figure {
  readonly title: string;
  /** One value per host or repetition. */
  readonly values: readonly number[];
}

/** A measurement that creates and closes its own test hosts. To add one, write a file in cases/ and register it. */
export interface BenchCase {
  /** The case's line in the help. */
  readonly summary: string;
  measure(options: BenchOptions): Promise<readonly Figure[]>;
}
