/** Runs a sweep of any kind: it reuses, merges or computes each result, and then writes the report. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { ResultStore } from '../../../../bench/scheduling/experiments/sweep/result-store.ts';
import { UnverifiedResults } from '../../../../bench/scheduling/experiments/sweep/unverified-results.ts';
import { sweepRunsOf } from '../../../../bench/scheduling/experiments/sweep/sweep-runs.ts';
import type { Sweep, SweepPoint, SweepRun } from '../../../../bench/scheduling/experiments/sweep/sweep.ts';
import { counted } from '../../../../bench/scheduling/report/tables.ts';
import { pruneEntries } from '../../../../sim/runner/cache-files.ts';
import { parseSeeds, seedsIn } from '../../../../sim/runner/seeds.ts';
import { UserError } from '../../../base/user-error.ts';
import { usageError } from '../../../host/options.ts';
import { buildHash } from '../../../host/program.ts';
import { inOutDirectory, reportLine, withOutDirectory } from './out-directory.ts';
import { logWarning, printJson, printTable } from './print-results.ts';
import { provenance } from './provenance.ts';
import { parseThreads, withProgress } from './run-options.ts';

export interface SweepOptions {
  readonly out: string;
  readonly jobs?: string;
  readonly shard?: string;
  readonly merge?: readonly string[];
  readonly reuse?: boolean;
  readonly json?: boolean;
}

interface SweepContext {
  /** The title of the report. */
  readonly name: string;
  /** The directory that the paths in the options are relative to. Defaults to the working directory. */
  readonly base?: string;
  /** Where the results of shared points are kept besides `--out`. */
  readonly sharedDirectory?: string;
}

const failuresShownMax = 10;
/** The built-in policies of the suite have 384 results for each build, of about 2 KB each. */
const sharedResultsMax = 5000;

/** A store in the user's cache directory. Without it, a sweep only takes longer. */
class SharedStore<Result> extends ResultStore<Result> {
  #hasFailed = false;

  override read(key: string): Result | undefined {
    return this.#attempt(() => super.read(key));
  }

  override write(key: string, result: Result): void {
    this.#attempt(() => super.write(key, result));
  }

  prune(): void {
    pruneEntries(this.directory, sharedResultsMax);
  }

  #attempt<T>(work: () => T): T | undefined {
    try {
      return this.#hasFailed ? undefined : work();
    } catch (error) {
      if (!(error instanceof Error && 'syscall' in error)) throw error;
      this.#hasFailed = true;
      logWarning(`cannot cache the baselines: ${error.message}; set XDG_CACHE_HOME to a writable directory`);
      return undefined;
    }
  }
}

/** @throws UserError if a run has no result, or if the results violate a check */
export async function runSweep<Point extends SweepPoint, Result extends object>(
  sweep: Sweep<Point, Result>,
  options: SweepOptions,
  { name, base = '', sharedDirectory }: SweepContext,
): Promise<void> {
  const threads = parseThreads(options.jobs);
  const shards = options.merge?.map((directory) => openShard<Result>(base, directory));
  const directory = resolve(base, options.out);
  const { runs, fileHashes, assertUnchanged } = await sweepRunsOf(sweep, buildHash());
  const selected = Array.from(seedsIn(parseSeeds(`0..${runs.length - 1}`, options.shard)), (i) => runs[i]!);
  const store = new ResultStore<Result>(directory);
  const shared = sharedDirectory === undefined ? undefined : new SharedStore<Result>(sharedDirectory);
  await inOutDirectory(directory, async () => {
    const isTrusted = shards !== undefined || options.reuse === true;
    const unverified = new UnverifiedResults(sweep, isTrusted ? [] : selected, store);
    for (const program of unverified.programs)
      logWarning(
        `${program} may read inputs that drydock cannot see, so its runs are computed again; if none has changed, pass --reuse`,
      );
    const missing = selected.filter(
      (run) =>
        unverified.has(run) ||
        !store.has(run.key, [...(shards ?? []), ...(shared && run.point.isShared ? [shared] : [])]),
    );
    if (shards !== undefined && missing.length > 0) throw mergeError(sweep, missing);
    const failures = new Map<SweepRun<Point>, string>();
    await withProgress(missing.length, async (count) => {
      // The shared runs come first, so that a user's code cannot have changed the state of their thread.
      for (const isShared of [true, false]) {
        const part = missing.filter(({ point }) => (point.isShared ?? false) === isShared);
        await sweep.compute(part, threads, (run, outcome) => {
          assertUnchanged(run);
          if ('error' in outcome) failures.set(run, `${sweep.describe(run.point)}: ${outcome.error}`);
          else {
            unverified.compare(run, outcome);
            for (const each of isShared ? [store, shared] : [store]) each?.write(run.key, outcome);
          }
          count('error' in outcome);
        });
      }
    });
    if (missing.length > 0) shared?.prune();

    const finished = selected.filter((run) => !failures.has(run));
    const counts = `${missing.length - failures.size} computed, ${selected.length - missing.length} reused`;
    let violations: readonly string[] | undefined;
    if (options.shard !== undefined) {
      const findings = sweep.check(finished, store);
      const summary = `Shard ${options.shard} has ${selected.length} of ${counted(runs.length, 'run')}: ${counts}.`;
      printTable(
        `${summary} For a report, pass the directories of all shards to --merge.\n`,
        findings.warnings,
      );
      violations = findings.violations;
    } else if (finished.length > 0) {
      const manifest = { ...provenance(), experiment: name, fileHashes, failures: [...failures.values()] };
      const report = await withOutDirectory(directory, async (draft) =>
        sweep.writeReport(draft, finished, store, manifest),
      );
      const summary = `${counted(runs.length, 'run')}: ${counts}. ${reportLine(options.out)}`;
      if (options.json === true) printJson(report.json, report.warnings);
      else printTable(`${report.text}\n${summary}`, report.warnings);
      violations = report.violations;
    }
    const lines = [...new Set([...failures.values(), ...(violations ?? [])])];
    if (lines.length === 0) return;
    for (const line of lines.slice(0, failuresShownMax)) logWarning(line);
    throw new UserError(
      failures.size > 0
        ? `${failures.size} of ${counted(selected.length, 'run')} failed: fix the cause and run the command again to retry them`
        : `${lines.length} of ${counted(sweep.points.length, 'combination')} did not pass; the results include their runs`,
    );
  });
}

function mergeError<Point extends SweepPoint>(
  { describe }: Pick<Sweep<Point, unknown>, 'describe'>,
  absent: readonly SweepRun<Point>[],
): UserError {
  const { point, seed } = absent[0]!;
  return new UserError(
    `cannot merge: no directory has the results of ${counted(absent.length, 'run')}, such as seed ${seed} of ${describe(point)}; ` +
      'add the shard, check that it used the same files and version of drydock, or run without --merge to compute them',
  );
}

function openShard<Result>(base: string, directory: string): ResultStore<Result> {
  if (existsSync(resolve(base, directory))) return new ResultStore(resolve(base, directory));
  throw usageError(`invalid --merge ${JSON.stringify(directory)}: expected the --out directory of a shard`);
}
