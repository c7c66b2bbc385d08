import { basename, dirname, resolve } from 'node:path';

import type { Shrinkable } from '../search/shrink/shrink.ts';
import { runTimedSimulation, type TimedReport } from './scenario-run.ts';
import { shrinkFailure } from './shrink-failure.ts';
import { checkOutputs, writeOutput } from '../../src/host/files/output-path.ts';
import { exporterFor, type SecretsFlag } from './exported-scenario.ts';
import { scenarioText } from '../scenario/scenario-text.ts';
import { locateScenario } from './scenario-file.ts';
import {
  baseDirectoryOf,
  loadRawScenario,
  readScenario,
  rebaseManifests,
  type ScenarioSource,
} from './source.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';

interface ShrinkToFileOptions extends SecretsFlag {
  readonly seed: number;
  readonly runsMax: number;
  /** Defaults to a file next to the scenario, or in the current directory if the scenario is shipped or generated. */
  readonly out: string | undefined;
  readonly onProgress: (line: string) => void;
}

/** The scenario of a failing seed. */
export interface ShrinkTarget<S extends Shrinkable> {
  readonly original: S;
  /** `path` names the scenario in errors. */
  run(scenario: S, path: string): Promise<TimedReport>;
  /** Rewrites the scenario's relative paths for a file in `directory`. */
  rebase(scenario: S, directory: string): S;
}

export function shrinkTargetOf(source: ScenarioSource, seed: number): ShrinkTarget<RawScenario> {
  const from = baseDirectoryOf(source);
  return {
    original: loadRawScenario(source, seed),
    run: async (raw, path) => await runTimedSimulation(readScenario(scenarioText(raw), path, from), { seed }),
    rebase: (raw, directory) => rebaseManifests(raw, from, directory),
  };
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
  target: ShrinkTarget<Shrinkable>,
  options: ShrinkToFileOptions,
): Promise<ShrinkResult> {
  const { seed, runsMax, onProgress } = options;
  const path = options.out ?? defaultPath(source, seed);
  const { original } = target;
  const run = (scenario: Shrinkable): Promise<TimedReport> => target.run(scenario, path);
  const output = { flag: '--out', path };
  checkOutputs(output);
  const format = exporterFor(source, original, options);
  const { scenario, ...result } = await shrinkFailure(original, run, runsMax, (smallest, checker, runs) => {
    const comment = `# Seed ${seed} violates ${checker}: drydock sim ${basename(path)} --seed ${seed}`;
    const moved = target.rebase(smallest, dirname(path));
    writeOutput(output, `${comment}\n${format(moved)}`);
    onProgress(
      runs === 0
        ? `seed ${seed} violates ${checker}; shrinking the scenario; ${path} always has the best result so far`
        : `run ${runs}: ${stepCount(smallest)} steps, ${smallest.duration}`,
    );
  });
  return { path, stepsBefore: stepCount(original), stepsAfter: stepCount(scenario), ...result };
}

function defaultPath(source: ScenarioSource, seed: number): string {
  if (source.type !== 'file') return resolve(`${source.name}-${seed}-min.yaml`);
  const { path, isShipped } = locateScenario(source.file);
  const name = `${basename(path).replace(/\.ya?ml$/, '')}-${seed}-min.yaml`;
  return isShipped ? resolve(name) : resolve(dirname(path), name);
}

function stepCount({ timeline = [] }: Shrinkable): number {
  return timeline.length;
}
