import { writeFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';

import { UserError } from '../../src/base/user-error.ts';

import { checkers } from '../checkers/registry.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import { shrink } from '../shrink/shrink.ts';
import { scenarioText } from '../swarm/generate-scenario.ts';
import { runTimedSimulation, type TimedReport } from './scenario-run.ts';
import {
  baseDirectoryOf,
  locateScenario,
  loadRawScenario,
  readScenario,
  rebaseManifests,
  type ScenarioSource,
} from './source.ts';

/** The names under which a run reports that drydock's own code threw. */
const internalFailures: ReadonlySet<string> = new Set(['assertion', 'crash']);

interface ShrinkToFileOptions {
  readonly seed: number;
  readonly runsMax: number;
  /** Defaults to a file next to the scenario, or in the current directory if the scenario is shipped or generated. */
  readonly out: string | undefined;
  readonly onProgress: (line: string) => void;
}

interface ShrinkResult {
  readonly path: string;
  readonly stepsBefore: number;
  readonly stepsAfter: number;
  readonly runs: number;
  /** False if `runsMax` ended the search. */
  readonly minimal: boolean;
  /** The run of the shrunk scenario. */
  readonly report: TimedReport;
}

/**
 * Shrinks the scenario of a failing seed while it still violates the same checker. The file always holds the
 * smallest failing scenario so far, so that an interruption loses nothing.
 *
 * @throws UserError if the seed passes
 */
export async function shrinkToFile(
  source: ScenarioSource,
  options: ShrinkToFileOptions,
): Promise<ShrinkResult> {
  const { seed, runsMax, onProgress } = options;
  const path = options.out ?? defaultPath(source, seed);
  const directory = baseDirectoryOf(source);
  const run = async (raw: RawScenario): Promise<TimedReport> =>
    await runTimedSimulation(readScenario(scenarioText(raw), path, directory), { seed });
  const original = loadRawScenario(source, seed);
  const checker = (await run(original)).violations[0]?.checker;
  if (checker === undefined) {
    throw new UserError(
      `seed ${seed} passes, so there is nothing to shrink; find a failing seed with --seeds`,
    );
  }
  const save = (scenario: RawScenario): void => {
    const comment = `# Seed ${seed} violates ${checker}: drydock sim ${basename(path)} --seed ${seed}`;
    writeFileSync(path, `${comment}\n${scenarioText(rebaseManifests(scenario, directory, dirname(path)))}`);
  };
  save(original);
  onProgress(
    `seed ${seed} violates ${checker}; shrinking the scenario; ${path} always has the best result so far`,
  );
  const stillFails = async (candidate: RawScenario): Promise<boolean> => {
    try {
      return (await run(candidate)).violations[0]?.checker === checker;
    } catch (error) {
      // The candidate is invalid because it lacks something that another part refers to.
      if (error instanceof UserError) return false;
      throw error;
    }
  };
  const { scenario, runs, minimal } = await shrink(original, stillFails, {
    runsMax,
    keepsCluster: !(checker in checkers || internalFailures.has(checker)),
    tried: (smallest, done, failed) => {
      if (!failed) return;
      save(smallest);
      onProgress(`run ${done}: ${stepCount(smallest)} steps, ${smallest.duration}`);
    },
  });
  const report = await run(scenario);
  return { path, stepsBefore: stepCount(original), stepsAfter: stepCount(scenario), runs, minimal, report };
}

function defaultPath(source: ScenarioSource, seed: number): string {
  if (source.type !== 'file') return resolve(`${source.type}-${seed}-min.yaml`);
  const { path, isShipped } = locateScenario(source.file);
  const name = `${basename(path).replace(/\.ya?ml$/, '')}-${seed}-min.yaml`;
  return isShipped ? resolve(name) : resolve(dirname(path), name);
}

function stepCount({ timeline = [] }: RawScenario): number {
  return timeline.length;
}
