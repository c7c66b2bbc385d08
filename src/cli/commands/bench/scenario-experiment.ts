/** Reads and validates an experiment on scenarios, or a scenario that is swept directly. */

import { dirname, isAbsolute, join, relative } from 'node:path';

import { checkRunCount, combinations } from '../../../../bench/scheduling/experiments/sweep/grid.ts';
import type { SweepPoint } from '../../../../bench/scheduling/experiments/sweep/sweep.ts';
import { loadGuests } from '../../../../sim/cluster/guests/guests.ts';
import { hashOf } from '../../../../sim/runner/cache-files.ts';
import { scenarioThresholds, type ScenarioThresholds } from '../../../../sim/runner/run-outcome.ts';
import { seedCount, seedsIn } from '../../../../sim/runner/seeds.ts';
import { findShippedScenario } from '../../../../sim/runner/shipped-scenarios.ts';
import type { WrittenSource } from '../../../../sim/runner/simulation-thread.ts';
import { locateScenario, readScenarioText } from '../../../../sim/runner/scenario-file.ts';
import { assignmentsOf } from '../../../../sim/runner/parameter-flags.ts';
import { checkMode, readScenario } from '../../../../sim/runner/source.ts';
import { baseNameOf, metricNames } from '../../../../sim/checks/metrics/metric.ts';
import {
  declaredParameters,
  parameterText,
  usedParameters,
  type ParameterValues,
} from '../../../../sim/scenario/parameters.ts';
import { readDocument } from '../../../api/yaml/document.ts';
import { scalarNode } from '../../../api/yaml/node.ts';
import { sum } from '../../../base/lists.ts';
import { suggestion } from '../../../base/nearest.ts';
import { UserError } from '../../../base/user-error.ts';
import { isFile } from '../../../host/files/is-file.ts';
import { inputsOf } from '../../../host/files/recorded-inputs.ts';
import type { YamlField } from '../../../host/files/yaml-field.ts';
import { usageError } from '../../../host/options.ts';
import { readExperiment, readValues, type ExperimentFlags, type ExperimentKeys } from './experiment-file.ts';

export interface ScenarioExperiment {
  readonly points: readonly ScenarioPoint[];
  readonly seeds: readonly number[];
  readonly metrics: readonly string[] | undefined;
}

/** One scenario with one value of each of its parameters. */
export interface ScenarioPoint extends SweepPoint {
  /** The scenario as the experiment names it. */
  readonly name: string;
  /** Its `file` is the argument of `drydock sim`. */
  readonly source: TextSource & { readonly parameters: ParameterValues };
  /** The hash of the scenario with its parameters filled in, so that other edits of the file keep the results. */
  readonly hash: string;
  readonly thresholds: ScenarioThresholds;
}

type TextSource = Extract<WrittenSource, { type: 'text' }>;

/** Without `root`, `file` is the scenario itself. @throws UserError (exit code 2) */
export async function parseScenarioExperiment(
  file: string,
  root: YamlField | undefined,
  flags: ExperimentFlags,
): Promise<ScenarioExperiment> {
  const { lists, parameters, seeds, metrics, checkSize } = readExperiment(root, flags, {
    keys: ['scenarios'],
    readParameter: (field) => readValues(field, readParameter),
    checkMetric,
  });
  const named = root
    ? Array.from(lists.get('scenarios')!, ([name, field]) => ({
        name,
        source: field.check(() => sourceOf(pathOf(name, file))),
      }))
    : [{ name: file, source: sourceOf(file) }];
  const scenarios = named.map(({ name, source }) => ({ name, source, values: valuesOf(source, parameters) }));
  const used = scenarios.flatMap(({ values }) => values.map(([name]) => name));
  for (const [name, values] of parameters) {
    if (used.includes(name)) continue;
    const [origin] = values.values();
    throw origin!.error(
      `parameter ${name} is not used; write $${name} in the scenario, or remove it${suggestion(name, used)}`,
    );
  }
  const counts = scenarios.map(({ values }) => values.reduce((count, [, { length }]) => count * length, 1));
  checkSize(() => checkRunCount(sum(counts) * seedCount(seeds)));

  const points: ScenarioPoint[] = [];
  for (const { name, source, values } of scenarios) {
    const own: Omit<ScenarioPoint, 'files'>[] = [];
    // Programs are read only once, so the files are those of all points together.
    const inputs = await inputsOf(async () => {
      for (const choice of combinations(values))
        own.push(await loadPoint(name, { ...source, parameters: choice }));
    });
    const files = inputs.map((path) => relative('', path));
    for (const point of own) points.push({ ...point, files });
  }
  return { points, seeds: [...seedsIn(seeds)], metrics };
}

/** Returns the argument of `drydock sim` for a scenario that an experiment file names. */
function pathOf(name: string, experiment: string): string {
  const path = isAbsolute(name) ? name : join(dirname(experiment), name);
  return findShippedScenario(name) === undefined || isFile(path) ? path : name;
}

function sourceOf(argument: string): TextSource {
  const { path, isShipped } = locateScenario(argument);
  const file = isShipped ? argument : relative('', path);
  return { type: 'text', text: readScenarioText(path), file, directory: dirname(path) };
}

/** Returns the values of each parameter of a scenario. Those of the experiment replace its own. */
function valuesOf(
  { text }: TextSource,
  given: ExperimentKeys['parameters'],
): readonly (readonly [string, readonly string[]])[] {
  // Loading the scenario reports its errors.
  const document = readDocument(text, 'scenario');
  const root = document.ok ? document.value.root : scalarNode(1);
  const values = new Map(Object.entries(declaredParameters(root)).filter(([, { length }]) => length > 0));
  const used = usedParameters(
    root,
    Object.fromEntries(Array.from(given, ([name, texts]) => [name, [...texts.keys()][0]!])),
  );
  for (const [name, texts] of given) if (used.has(name) || !document.ok) values.set(name, [...texts.keys()]);
  return [...values];
}

async function loadPoint(
  name: string,
  source: ScenarioPoint['source'],
): Promise<Omit<ScenarioPoint, 'files'>> {
  const { text, file, directory, parameters } = source;
  try {
    const scenario = readScenario(text, file, directory, { parameters });
    checkMode(scenario, 'sim');
    await loadGuests([...scenario.guests, ...(scenario.remedy?.scenario.guests ?? [])]);
    return {
      name,
      source,
      hash: hashOf(JSON.stringify(scenario.raw)),
      thresholds: scenarioThresholds({}, scenario),
    };
  } catch (error) {
    const assignments = assignmentsOf(parameters);
    if (!(error instanceof UserError) || assignments.length === 0) throw error;
    throw usageError(`${error.message}\nThe parameters were ${assignments.join(', ')}.`);
  }
}

function readParameter(item: YamlField): string {
  if (item.isSet) return parameterText(item.node);
  throw item.error(`parameter ${item.name} has an empty value; give it a value or a list of values`);
}

function checkMetric(name: string): void {
  if (metricNames.includes(baseNameOf(name))) return;
  throw usageError(
    `unknown metric ${JSON.stringify(name)}: expected one of ${metricNames.join(', ')}${suggestion(name, metricNames)}`,
  );
}
