import { basename, dirname, resolve } from 'node:path';

import { currentName } from '../scenario/aliases.ts';
import { isComponentScenario } from '../swarm/component/component-scenario.ts';
import type { Shrinkable } from '../search/shrink/shrink.ts';
import { scenarioText } from '../swarm/generate-scenario.ts';
import { runTimedSimulation, type TimedReport } from './scenario-run.ts';
import { shrinkFailure } from './shrink-failure.ts';
import {
  baseDirectoryOf,
  locateScenario,
  loadComponentScenario,
  loadRawScenario,
  readScenario,
  rebaseComponent,
  rebaseManifests,
  type ScenarioSource,
} from './source.ts';
import { checkOutputs, writeOutput } from '../../src/host/files/output-path.ts';
import { exportedText, type SecretsFlag } from './exported-scenario.ts';

interface ShrinkToFileOptions extends SecretsFlag {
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
  const { seed, runsMax, includeSecrets, onProgress } = options;
  const path = options.out ?? defaultPath(source, seed);
  const directory = baseDirectoryOf(source);
  const run = async (raw: Shrinkable): Promise<TimedReport> =>
    await runTimedSimulation(
      isComponentScenario(raw) ? raw : readScenario(scenarioText(raw), path, directory),
      { seed },
    );
  const original = loadComponentScenario(source, seed) ?? loadRawScenario(source, seed);
  const output = { flag: '--out', path };
  checkOutputs(output);
  const { scenario, ...result } = await shrinkFailure(original, run, runsMax, (smallest, checker, runs) => {
    const comment = `# Seed ${seed} violates ${currentName('checkers', checker)}: drydock sim ${basename(path)} --seed ${seed}`;
    const moved = isComponentScenario(smallest)
      ? rebaseComponent(smallest, process.cwd(), dirname(path))
      : rebaseManifests(smallest, directory, dirname(path));
    writeOutput(output, `${comment}\n${exportedText(moved, { includeSecrets })}`);
    onProgress(
      runs === 0
        ? `seed ${seed} violates ${currentName('checkers', checker)}; shrinking the scenario; ${path} always has the best result so far`
        : `run ${runs}: ${stepCount(smallest)} steps, ${smallest.duration}`,
    );
  });
  return { path, stepsBefore: stepCount(original), stepsAfter: stepCount(scenario), ...result };
}

function defaultPath(source: ScenarioSource, seed: number): string {
  if (source.type !== 'file') return resolve(`${source.type}-${seed}-min.yaml`);
  const { path, isShipped } = locateScenario(source.file);
  const name = `${basename(path).replace(/\.ya?ml$/, '')}-${seed}-min.yaml`;
  return isShipped ? resolve(name) : resolve(dirname(path), name);
}

function stepCount({ timeline = [] }: Shrinkable): number {
  return timeline.length;
}
