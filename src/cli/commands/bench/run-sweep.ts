import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { describeConditions } from '../../../../bench/scheduling/experiments/sweep/experiment.ts';
import { ResultStore } from '../../../../bench/scheduling/experiments/sweep/result-store.ts';
import { writeSweepReport } from '../../../../bench/scheduling/experiments/sweep/sweep-report.ts';
import { sweepRunsOf, type SweepRun } from '../../../../bench/scheduling/experiments/sweep/sweep-runs.ts';
import { counted } from '../../../../bench/scheduling/report/tables.ts';
import { failureOf, type TaskOutcome } from '../../../../bench/scheduling/runs/task.ts';
import { mergeWarnings, summarizeWarnings } from '../../../../bench/scheduling/runs/warnings.ts';
import { parseSeeds, seedsIn } from '../../../../sim/runner/seeds.ts';
import { InvalidTextError } from '../../../base/decode-text.ts';
import { UserError } from '../../../base/user-error.ts';
import { readUserText } from '../../../host/files/input-file.ts';
import { usageError } from '../../../host/options.ts';
import { packageCommit, packageVersion } from '../../../host/program.ts';
import { parseExperiment } from './experiment-file.ts';
import { printJson, printTable } from './print-results.ts';
import { provenance } from './provenance.ts';
import { runTasks } from './run-options.ts';
import { inOutDirectory, withOutDirectory } from './out-directory.ts';

export interface SweepOptions {
  readonly out: string;
  readonly jobs?: string;
  readonly shard?: string;
  readonly merge?: readonly string[];
  readonly json?: boolean;
}

const interruptedExitCode = 130;
const failuresShownMax = 10;
const experimentBytesMax = 1 << 20;

/** Runs `drydock bench sweep`. @throws UserError */
export async function runSweep(file: string, options: SweepOptions): Promise<void> {
  const text = readExperiment(file);
  const shards = options.merge?.map(openShard);
  const directory = resolve(options.out);
  const previousDirectory = process.cwd();
  // Plans keep their relative paths, so that their keys are the same on every machine.
  process.chdir(dirname(file));
  try {
    await sweep(text, file, directory, shards, options);
  } finally {
    process.chdir(previousDirectory);
  }
}

async function sweep(
  text: string,
  file: string,
  directory: string,
  shards: readonly ResultStore[] | undefined,
  options: SweepOptions,
): Promise<void> {
  const experiment = await parseExperiment(text, file);
  const { runs, fileHashes, assertUnchanged } = await sweepRunsOf(
    experiment,
    `${packageVersion()} ${packageCommit()}`,
  );
  const selected = Array.from(seedsIn(parseSeeds(`0..${runs.length - 1}`, options.shard)), (i) => runs[i]!);
  const store = new ResultStore(directory);
  await inOutDirectory(directory, async () => {
    const absent = selected.filter(({ key }) => store.read(key) === undefined);
    if (shards !== undefined) merge(absent, shards, store);
    const missing = shards === undefined ? absent : [];
    const failures = new Map<SweepRun, string>();
    await compute(missing, options.jobs, (run, outcome) => {
      assertUnchanged(run);
      if ('error' in outcome)
        failures.set(run, `${describeConditions(run.point.conditions)}: ${outcome.error}`);
      else store.write(run.key, outcome);
    });

    const finished = selected.filter((run) => !failures.has(run));
    const counts = `${missing.length - failures.size} computed, ${selected.length - missing.length} reused`;
    if (options.shard !== undefined) {
      const summary = `Shard ${options.shard} has ${selected.length} of ${counted(runs.length, 'run')}: ${counts}.`;
      printTable(
        `${summary} For a report, pass the directories of all shards to --merge.\n`,
        warningsOf(finished, store),
      );
    } else if (finished.length > 0) {
      const manifest = {
        ...provenance(),
        experiment: basename(file),
        fileHashes,
        failures: [...failures.values()],
      };
      const comparisons = await withOutDirectory(directory, async (draft) =>
        writeSweepReport(draft, experiment, finished, store, manifest),
      );
      const summary = `${counted(runs.length, 'run')}: ${counts}. The report is ${join(options.out, 'report.html')}`;
      const warnings = mergeWarnings(
        new Map(comparisons.map((each) => [describeConditions(each.conditions), each.warnings])),
      );
      if (options.json === true) printJson(comparisons, warnings);
      else printTable(`${summary}\n`, warnings);
    }
    if (failures.size === 0) return;
    for (const line of [...new Set(failures.values())].slice(0, failuresShownMax))
      process.stderr.write(`${line}\n`);
    throw new UserError(
      `${failures.size} of ${counted(selected.length, 'run')} failed: fix the cause and run the command again to retry them`,
    );
  });
}

function warningsOf(runs: readonly SweepRun[], store: ResultStore): readonly string[] {
  const groups = Map.groupBy(runs, ({ point }) => describeConditions(point.conditions));
  const warnings = new Map<string, readonly string[]>();
  for (const [title, own] of groups)
    warnings.set(title, summarizeWarnings(own.map(({ key }) => store.read(key)!)));
  return mergeWarnings(warnings);
}

/** Runs the replays on all threads, and then the runs on clusters one at a time. */
async function compute(
  runs: readonly SweepRun[],
  jobs: string | undefined,
  onOutcome: (run: SweepRun, outcome: TaskOutcome) => void,
): Promise<void> {
  const replays = runs.filter(({ point }) => point.venue === undefined);
  await runTasks(
    replays.map(({ task }) => task),
    jobs,
    (outcome, index) => onOutcome(replays[index]!, outcome),
  );
  for (const run of runs) {
    const {
      point: { venue },
      task,
    } = run;
    if (venue === undefined) continue;
    // Loaded on demand, because it includes the whole control plane.
    const { runTasksInEnvironments } = await import('./environments.ts');
    const options = { ...venue, kubeconfig: undefined, foreign: undefined, hasPolicies: true };
    const outcome = await runTasksInEnvironments([task], options, undefined).then(
      (results) => results.runs[0]!,
      (error: unknown) => {
        if (error instanceof UserError && error.exitCode === interruptedExitCode) throw error;
        return failureOf(task.plan, error);
      },
    );
    onOutcome(run, outcome);
  }
}

/** Copies the missing results from the shards. @throws UserError if some are in no shard */
function merge(missing: readonly SweepRun[], shards: readonly ResultStore[], store: ResultStore): void {
  const absent = missing.filter(({ key }) => {
    for (const shard of shards) {
      const result = shard.read(key);
      if (result === undefined) continue;
      store.write(key, result);
      return false;
    }
    return true;
  });
  if (absent.length === 0) return;
  const { point, task } = absent[0]!;
  throw new UserError(
    `cannot merge: no directory has the results of ${counted(absent.length, 'run')}, such as ${task.plan.policy} with seed ${task.plan.seed} on ${describeConditions(point.conditions)}; ` +
      'add the shard, check that it used the same files and version of drydock, or run without --merge to compute them',
  );
}

function openShard(directory: string): ResultStore {
  if (existsSync(directory)) return new ResultStore(resolve(directory));
  throw usageError(`invalid --merge ${JSON.stringify(directory)}: expected the --out directory of a shard`);
}

function readExperiment(file: string): string {
  try {
    if (statSync(file).size <= experimentBytesMax) return readUserText(file);
  } catch (error) {
    if (error instanceof InvalidTextError) throw error;
    throw usageError(`cannot read the experiment file ${file}: ${(error as Error).message}`);
  }
  throw usageError(`cannot read the experiment file ${file}: it is larger than ${experimentBytesMax} bytes`);
}
