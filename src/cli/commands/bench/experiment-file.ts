/** Reads and validates the experiment file of `drydock bench sweep`. */

import { Command } from 'commander';

import { readDocument } from '../../../api/yaml/document.ts';
import { textOfNode, type YamlNode } from '../../../api/yaml/node.ts';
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
import { UserError } from '../../../base/user-error.ts';
import { usageError } from '../../../host/options.ts';
import { loadPolicy } from '../../../host/policies/load-policy.ts';
import { distinguishPolicies } from '../../../host/policies/policy-text.ts';
import { policyFiles } from '../../../host/policies/read-bundle.ts';
import { addEnvironmentOptions, parseEnvironmentOptions } from './environment-options.ts';
import { parseMetric } from './run-options.ts';
import { parseSettings, settingNames, type PlanSettings } from './run-settings.ts';

interface ParsedConditions extends Pick<ExperimentPoint, 'venue' | 'files'> {
  readonly settings: PlanSettings;
}

/** The values of a key, each with its line. */
type Values = ReadonlyMap<string, number>;

/** The name of each setting, by its key. */
const names = new Map([...settingNames, ['on', 'on'], ['timeScale', 'timeScale']]);
const keys = [...names.keys(), 'policies', 'parameters', 'seeds', 'metrics'];

/**
 * Parses an experiment and checks that its traces and policies exist. Its paths are relative to the working
 * directory. `file` is only for messages.
 * @throws UserError (exit code 2) with the file and line
 */
export async function parseExperiment(text: string, file: string): Promise<Experiment> {
  const source = new ExperimentSource(text, file);
  const { lists, parameters } = source;
  const settings = new Map(
    [...names].flatMap(([key, name]) => (lists.has(key) ? [[name, lists.get(key)!]] : [])),
  );
  const policies =
    lists.get('policies') ?? source.fail(1, 'the key policies is missing; add a list such as [fcfs, easy]');
  if (!settings.has('trace')) source.fail(1, 'the key traces is missing; add a list such as [synthetic]');
  checkParameters(source, [...settings.values(), policies]);

  const [[range, seedsLine] = ['1..1', 1], second] = lists.get('seeds') ?? [];
  if (second !== undefined)
    source.fail(second[1], 'seeds has several values; expected one range, such as 1..10');
  const seeds = source.at(seedsLine, () => parseSeeds(range, undefined));
  const metrics = lists.get('metrics');
  for (const [name, line] of metrics ?? []) source.at(line, () => parseMetric(name));

  const textsOf = (map: ReadonlyMap<string, Values>): Grid['settings'] =>
    Object.fromEntries(Array.from(map, ([name, values]) => [name, [...values.keys()]]));
  const grid = {
    settings: textsOf(settings),
    policies: [...policies.keys()],
    parameters: textsOf(parameters),
  };
  const gridPoints = source.at(seedsLine, () => pointsOf(grid, seedCount(seeds)));
  const loaded = await loadPolicies(source, gridPoints, policies);
  const parsed = new Map<string, ParsedConditions>();
  const seen = new Set<string>();
  const points = gridPoints.map((point): ExperimentPoint => {
    const conditions = fillAll(point.settings, point.parameters);
    const { policy, files } = loaded.get(fill(point.policy, point.parameters))!;
    const id = JSON.stringify(conditions);
    const lineOf = (name: string): number => settings.get(name)!.get(point.settings[name]!)!;
    const own = parsed.get(id) ?? parseConditions(source, conditions, lineOf);
    parsed.set(id, own);
    if (seen.has(id + policy))
      source.fail(
        policies.get(point.policy)!,
        `${policy} would run twice under the same conditions; remove one of the values`,
      );
    seen.add(id + policy);
    const plan = { ...own.settings, policy };
    return Object.assign(point, { conditions, plan, venue: own.venue, files: [...own.files, ...files] });
  });
  return { grid, points, seeds: [...seedsIn(seeds)], metrics: metrics && [...metrics.keys()] };
}

function checkParameters(source: ExperimentSource, templates: readonly Values[]): void {
  const unused = new Set(source.parameters.keys());
  for (const [template, line] of templates.flatMap((values) => Array.from(values))) {
    for (const name of parametersIn(template)) {
      unused.delete(name);
      if (source.parameters.has(name)) continue;
      const hint = suggestion(name, [...source.parameters.keys()]);
      source.fail(
        line,
        `unknown parameter $${name}; list its values under parameters, or write $$ for a dollar sign${hint}`,
      );
    }
  }
  for (const name of unused) {
    const [line] = source.parameters.get(name)!.values();
    source.fail(
      line!,
      `parameter ${name} is not used; write $${name} in a policy or a setting, or remove it`,
    );
  }
}

/** Returns the text with a distinct name and the files of each policy, by its text. */
async function loadPolicies(
  source: ExperimentSource,
  points: readonly GridPoint[],
  templates: Values,
): Promise<ReadonlyMap<string, { readonly policy: string; readonly files: readonly string[] }>> {
  const lines = new Map(
    points.map(({ policy, parameters }) => [fill(policy, parameters), templates.get(policy)!]),
  );
  for (const [text, line] of lines) {
    // The runs report the warnings.
    await loadPolicy(text, { warn: () => {} }).catch((error: unknown) => source.rethrow(line, error));
  }
  const distinct = distinguishPolicies([...lines.keys()]);
  return new Map(
    Array.from(lines.keys(), (text, i) => [text, { policy: distinct[i]!, files: policyFiles(text) }]),
  );
}

/** Settings are added one by one, to find the line of an error. */
function parseConditions(
  source: ExperimentSource,
  conditions: ExperimentPoint['conditions'],
  lineOf: (setting: string) => number,
): ParsedConditions {
  const values: Record<string, string> = {};
  // A file that compares replays with other environments has its time scale for those.
  const hasEnvironments = (source.lists.get('on')?.size ?? 0) > 1;
  return Object.entries(conditions)
    .map(([name, value]) => {
      if (name !== 'timeScale' || !hasEnvironments || conditions['on'] !== 'replay') values[name] = value;
      return source.at(lineOf(name), () => {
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

/** The keys of an experiment file and their values as text. A single value is a list of one. */
class ExperimentSource {
  readonly lists = new Map<string, Values>();
  readonly parameters = new Map<string, Values>();
  readonly #file: string;

  constructor(text: string, file: string) {
    this.#file = file;
    const document = readDocument(text, 'core');
    if (!document.ok) this.fail(document.error.line, document.error.message);
    for (const [key, line, value] of this.#entries(
      document.value.root,
      'a map with the keys traces and policies',
    )) {
      if (!keys.includes(key))
        this.fail(line, `unknown key ${key}; expected one of ${keys.join(', ')}${suggestion(key, keys)}`);
      if (key !== 'parameters') this.lists.set(key, this.#values(key, line, value));
      else
        for (const [name, at, values] of this.#entries(
          value,
          'a map from the names of parameters to their values',
        ))
          this.parameters.set(name, this.#values(name, at, values));
    }
  }

  fail(line: number, message: string): never {
    throw usageError(`${this.#file}:${line}: ${message}`);
  }

  /** Runs `parse`, and adds the file and line to its UserError. */
  at<T>(line: number, parse: () => T): T {
    try {
      return parse();
    } catch (error) {
      return this.rethrow(line, error);
    }
  }

  rethrow(line: number, error: unknown): never {
    if (error instanceof UserError) this.fail(line, error.message);
    throw error;
  }

  #entries(
    node: YamlNode,
    expected: string,
  ): readonly (readonly [key: string, line: number, value: YamlNode])[] {
    if (node.shape !== 'mapping') return this.fail(node.line, `expected ${expected}`);
    return node.entries.map(({ key, value }) => [textOfNode(key), key.line, value]);
  }

  #values(key: string, line: number, node: YamlNode): Values {
    const values = new Map<string, number>();
    for (const item of node.shape === 'list' ? node.items : [node]) {
      const at = node.shape === 'list' ? item.line : line;
      // Values stay as they are written, so that 0.90 and 1e3 reach a policy unchanged.
      const text = textOfNode(item).trim();
      if (text === '')
        this.fail(at, `invalid ${key}: expected a value or a list of values; put text with ": " in quotes`);
      if (node.shape === 'list' && node.isFlow && /^[\w-]+=|^[^()]*\([^()]*$/.test(text))
        this.fail(at, `a comma has split a value of ${key} at ${text}; put values with commas in quotes`);
      if (values.has(text)) this.fail(at, `${text} is listed twice in ${key}; remove one`);
      values.set(text, at);
    }
    return values.size > 0 ? values : this.fail(line, `${key} is empty; add a value or remove the key`);
  }
}
