/**
 * A sweep runs each of its points with each seed. The cache, the shards and the tables of runs are the same for every
 * kind of run. A kind, such as the replay of a policy or the simulation of a scenario, implements `Sweep`.
 */

import type { RunFailure } from '../../runs/task.ts';
import type { ResultStore } from './result-store.ts';

export interface SweepPoint {
  /** The files whose contents determine the results. */
  readonly files: readonly string[];
  /** Set if its runs have only drydock's own code, so that sweeps with other directories may reuse their results. */
  readonly isShared?: boolean;
}

export interface SweepRun<Point> {
  readonly point: Point;
  readonly seed: number;
  /** A hash of everything that determines the result. It is the same on every machine. */
  readonly key: string;
}

/** `Result` is plain data without a field `error`. */
export interface Sweep<Point extends SweepPoint, Result> {
  readonly points: readonly Point[];
  readonly seeds: readonly number[];
  /** Returns plain data with everything that determines a result, apart from the program and the point's files. */
  identityOf(point: Point, seed: number): unknown;
  /** Set if points can run a user's program that may read more than their files, so that a stored result may be stale. */
  readonly programs?: {
    /** Returns undefined for a point without such a program. */
    nameOf(point: Point): string | undefined;
    agree(point: Point, stored: Result, repeated: Result): boolean;
  };
  /** Names a point in a message. */
  describe(point: Point): string;
  /** Calls `onOutcome` once for each run, in any order. If that throws, it stops and rejects. */
  compute(
    runs: readonly SweepRun<Point>[],
    threads: number,
    onOutcome: (run: SweepRun<Point>, outcome: Result | RunFailure) => void,
  ): Promise<void>;
  /** Returns what a shard reports. All runs must be in the store. */
  check(runs: readonly SweepRun<Point>[], store: ResultStore<Result>): SweepFindings;
  /** Writes the tables, figures and pages. All runs must be in the store. */
  writeReport(
    directory: string,
    runs: readonly SweepRun<Point>[],
    store: ResultStore<Result>,
    manifest: SweepManifest,
  ): SweepFindings & { readonly text: string; readonly json: unknown };
}

export interface SweepFindings {
  readonly warnings: readonly string[];
  /** Why the sweep fails although its runs have results, such as a violated check. */
  readonly violations?: readonly string[];
}

/** What `manifest.json` records about every sweep. */
export interface SweepManifest {
  readonly command: string;
  readonly drydock: string;
  readonly node: string;
  /** The name of the experiment file. */
  readonly experiment: string;
  readonly fileHashes: Readonly<Record<string, string>>;
  /** One line for each run that has no result. */
  readonly failures: readonly string[];
}
