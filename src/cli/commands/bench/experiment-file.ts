/** Reads and validates the experiment file of `drydock bench sweep`. */

import { resolve } from 'node:path';

import { Command } from 'commander';

import { textOfNode } from '../../../api/yaml/node.ts';
import type {
  Experiment,
  ExperimentPoint,
} from '../../../../bench/scheduling/experiments/sweep/experiment.ts';
import {
  fill,
  fillAll,
  parametersIn,
  pointsOf,
  type Grid,
  type GridPoint,
} from '../../../../bench/scheduling/experiments/sweep/grid.ts';
import { traceFiles } from '../../../../bench/scheduling/traces/registry.ts';
import { parseSeeds, seedCount, seedsIn } from '../../../../sim/runner/seeds.ts';
import { suggestion } from '../../../base/nearest.ts';
import { YamlField } from '../../../host/files/yaml-field.ts';
import { usageError } from '../../../host/options.ts';
import { loadPolicy } from '../../../host/policies/load-policy.ts';
import { distinguishPolicies } from '../../../host/policies/policy-text.ts';
import { policyFiles, readModuleGraph } from '../../../host/policies/read-bundle.ts';
import { addEnvironmentOptions, parseEnvironmentOptions } from './environment-options.ts';
import { metricFilesOf, parseMetric } from './run-options.ts';
import { parseSettings, settingNames, type PlanSettings } from './run-settings.ts';

interface ParsedConditions extends Pick<ExperimentPoint, 'venue' | 'files'> {
  readonly settings: PlanSettings;
}

/** The values of a key, by their text. */
type Values = ReadonlyMap<string, YamlField>;

/** The name of each setting, by its key. */
const names = new Map([...settingNames, ['on', 'on'], ['timeScale', 'timeScale']]);
const keys = [...names.keys(), 'policies', 'parameters', 'seeds', 'metrics'];

/**
 * Parses an experiment and checks that its traces and policies exist. Its paths are relative to the working
 * directory. `file` is only for messages.
 * @throws UserError (exit code 2) with the file and line
 */
export async function parseExperiment(text: string, file: string): Promise<Experiment> {
  const root = YamlField.parse(file, text);
  const { lists, parameters } = readKeys(root);
  const settings = new Map(
    [...names].flatMap(([key, name]) => (lists.has(key) ? [[name, lists.get(key)!]] : [])),
  );
  const policies = lists.get('policies');
  if (policies === undefined)
    throw root.error('the key policies is missing; add a list such as [fcfs, easy]');
  if (!settings.has('trace')) throw root.error('the key traces is missing; add a list such as [synthetic]');
  checkParameters(parameters, [...settings.values(), policies]);

  const [[range, seedsField] = ['1..1', root], second] = lists.get('seeds') ?? [];
  if (second !== undefined)
    throw second[1].error('seeds has several values; expected one range, such as 1..10');
  const seeds = seedsField.check(() => parseSeeds(range, undefined));
  const metrics = lists.get('metrics');
  for (const [name, field] of metrics ?? []) field.check(() => metricFilesOf([parseMetric(name)]));
  const metricFiles = metricFilesOf(metrics?.keys());
  const metricModules = metricFiles.flatMap((path) => Object.keys(readModuleGraph(resolve(path)).modules));

  const textsOf = (map: ReadonlyMap<string, Values>): Grid['settings'] =>
    Object.fromEntries(Array.from(map, ([name, values]) => [name, [...values.keys()]]));
  const grid = {
    settings: textsOf(settings),
    policies: [...policies.keys()],
    parameters: textsOf(parameters),
  };
  const gridPoints = seedsField.check(() => pointsOf(grid, seedCount(seeds)));
  const loaded = await loadPolicies(gridPoints, policies);
  const parsed = new Map<string, ParsedConditions>();
  const seen = new Set<string>();
  const points = gridPoints.map((point): ExperimentPoint => {
    const conditions = fillAll(point.settings, point.parameters);
    const { policy, files } = loaded.get(fill(point.policy, point.parameters))!;
    const id = JSON.stringify(conditions);
    const fieldOf = (name: string): YamlField => settings.get(name)!.get(point.settings[name]!)!;
    const own = parsed.get(id) ?? parseConditions(lists.get('on'), conditions, fieldOf);
    parsed.set(id, own);
    if (seen.has(id + policy))
      throw policies
        .get(point.policy)!
        .error(`${policy} would run twice under the same conditions; remove one of the values`);
    seen.add(id + policy);
    const plan = { ...own.settings, policy, metricFiles };
    const inputs = [...own.files, ...files, ...metricModules];
    return Object.assign(point, { conditions, plan, venue: own.venue, files: inputs });
  });
  return { grid, points, seeds: [...seedsIn(seeds)], metrics: metrics && [...metrics.keys()] };
}

function checkParameters(parameters: ReadonlyMap<string, Values>, templates: readonly Values[]): void {
  const unused = new Set(parameters.keys());
  for (const [template, field] of templates.flatMap((values) => Array.from(values))) {
    for (const name of parametersIn(template)) {
      unused.delete(name);
      if (parameters.has(name)) continue;
      const hint = suggestion(name, [...parameters.keys()]);
      throw field.error(
        `unknown parameter $${name}; list its values under parameters, or write $$ for a dollar sign${hint}`,
      );
    }
  }
  for (const name of unused) {
    const [field] = parameters.get(name)!.values();
    throw field!.error(
      `parameter ${name} is not used; write $${name} in a policy or a setting, or remove it`,
    );
  }
}

/** Returns the text with a distinct name and the files of each policy, by its text. */
async function loadPolicies(
  points: readonly GridPoint[],
  templates: Values,
): Promise<ReadonlyMap<string, { readonly policy: string; readonly files: readonly string[] }>> {
  const fields = new Map(
    points.map(({ policy, parameters }) => [fill(policy, parameters), templates.get(policy)!]),
  );
  for (const [text, field] of fields) {
    // The runs report the warnings.
    await loadPolicy(text, { warn: () => {} }).catch((error: unknown) => field.rethrow(error));
  }
  const distinct = distinguishPolicies([...fields.keys()]);
  return new Map(
    Array.from(fields.keys(), (text, i) => [text, { policy: distinct[i]!, files: policyFiles(text) }]),
  );
}

/** Settings are added one by one, to find the line of an error. */
function parseConditions(
  environments: Values | undefined,
  conditions: ExperimentPoint['conditions'],
  fieldOf: (setting: string) => YamlField,
): ParsedConditions {
  const values: Record<string, string> = {};
  // A file that compares replays with other environments has its time scale for those.
  const hasEnvironments = (environments?.size ?? 0) > 1;
  return Object.entries(conditions)
    .map(([name, value]) => {
      if (name !== 'timeScale' || !hasEnvironments || conditions['on'] !== 'replay') values[name] = value;
      return fieldOf(name).check(() => {
        const settings = parseSettings(values);
        return { settings, files: traceFiles(settings.trace), venue: parseVenue(values) };
      });
    })
    .at(-1)!;
}

/** Validates `on` and `timeScale` as the flags of `drydock bench replay`. */
function parseVenue({ on = 'replay', timeScale }: ExperimentPoint['conditions']): ExperimentPoint['venue'] {
  if (on.includes(','))
    throw usageError(`invalid on ${JSON.stringify(on)}: expected a list, such as [replay, sim]`);
  const flags = addEnvironmentOptions(new Command())
    .setOptionValue('on', on)
    .setOptionValue('timeScale', timeScale);
  const options = parseEnvironmentOptions(flags);
  return options && { environments: options.environments, timeScale: options.timeScale };
}

function readKeys(root: YamlField): Record<'lists' | 'parameters', ReadonlyMap<string, Values>> {
  const [lists, parameters] = [new Map<string, Values>(), new Map<string, Values>()];
  for (const field of readMap(root, 'with the keys traces and policies')) {
    const key = field.name;
    if (!keys.includes(key))
      throw field.error(`unknown key ${key}; expected one of ${keys.join(', ')}${suggestion(key, keys)}`);
    if (key !== 'parameters') lists.set(key, readValues(field));
    else
      for (const each of readMap(field, 'from the names of parameters to their values'))
        parameters.set(each.name, readValues(each));
  }
  return { lists, parameters };
}

function readMap(field: YamlField, expected: string): readonly YamlField[] {
  if (field.node.shape !== 'mapping') throw field.error(`expected a map ${expected}`, []);
  return field.entries();
}

/** A single value is a list of one. */
function readValues(field: YamlField): Values {
  const { name: key, node } = field;
  const values = new Map<string, YamlField>();
  for (const item of field.isList ? field.items() : [field]) {
    // Values stay as they are written, so that 0.90 and 1e3 reach a policy unchanged.
    const text = textOfNode(item.node).trim();
    if (text === '')
      throw item.error(`invalid ${key}: expected a value or a list of values; put text with ": " in quotes`);
    if (node.shape === 'list' && node.isFlow && /^[\w-]+=|^[^()]*\([^()]*$/.test(text))
      throw item.error(`a comma has split a value of ${key} at ${text}; put values with commas in quotes`);
    if (values.has(text)) throw item.error(`${text} is listed twice in ${key}; remove one`);
    values.set(text, item);
  }
  if (values.size === 0) throw field.error(`${key} is empty; add a value or remove the key`);
  return values;
}
