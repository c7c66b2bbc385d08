/** Reads what all experiment files of `drydock bench sweep` have: lists of values, parameters, seeds and metrics. */

import { defaultSeed, parseSeeds, type Seeds } from '../../../../sim/runner/seeds.ts';
import { parseAssignments } from '../../../../sim/runner/parameter-flags.ts';
import { textOfNode } from '../../../api/yaml/node.ts';
import { suggestion } from '../../../base/nearest.ts';
import type { YamlField } from '../../../host/files/yaml-field.ts';
import { usageError } from '../../../host/options.ts';

/** The flags that replace keys of an experiment file. */
export interface ExperimentFlags {
  readonly seeds?: string;
  readonly metrics?: string;
  readonly parameter?: readonly string[];
}

/** Where a value was written, in a file or in a flag. */
type Origin = Pick<YamlField, 'error'>;

/** The values of a key, by their text. */
export type Values<T extends Origin = YamlField> = ReadonlyMap<string, T>;

interface ExperimentKind {
  /** The keys besides the common ones. Each has a value or a list. */
  readonly keys: readonly string[];
  readParameter(field: YamlField): Values;
  /** @throws UserError */
  checkMetric(name: string): unknown;
}

export interface ExperimentKeys {
  readonly lists: ReadonlyMap<string, Values>;
  readonly parameters: ReadonlyMap<string, Values<Origin>>;
  readonly seeds: Seeds;
  readonly metrics: readonly string[] | undefined;
  /** Runs `count`, which rejects too many runs, and adds the line of the seeds to its error. */
  checkSize<T>(count: () => T): T;
}

/** Without `root`, there are only the flags. @throws UserError (exit code 2) with the file and line */
export function readExperiment(
  root: YamlField | undefined,
  flags: ExperimentFlags,
  { keys: ownKeys, readParameter, checkMetric }: ExperimentKind,
): ExperimentKeys {
  const keys = [...ownKeys, 'parameters', 'seeds', 'metrics'];
  const [lists, parameters] = [new Map<string, Values>(), new Map<string, Values<Origin>>()];
  for (const field of root ? readMap(root, 'with the key scenarios, or with traces and policies') : []) {
    const key = field.name;
    if (!keys.includes(key))
      throw field.error(
        `unknown key ${key}; expected one of ${keys.join(', ')}${suggestion(key, [...keys, 'scenarios'])}`,
      );
    if (key !== 'parameters') lists.set(key, readValues(field));
    else
      for (const each of readMap(field, 'from the names of parameters to their values'))
        parameters.set(each.name, readParameter(each));
  }
  const flag: Origin = { error: (message) => usageError(`invalid --parameter: ${message}`) };
  for (const [name, values] of parseAssignments(flags.parameter))
    parameters.set(name, new Map(values.map((value) => [value, flag])));

  const [[range, field] = [defaultSeed], second] = lists.get('seeds') ?? [];
  if (second !== undefined)
    throw second[1].error('seeds has several values; expected one range, such as 1..10');
  // Among the other values of a file, one number would read as a count.
  if (field !== undefined && /^\d+$/.test(range))
    throw field.error('seeds is one number; expected a range, such as 1..10');
  const checkSize = <T>(count: () => T): T =>
    field && flags.seeds === undefined ? field.check(count) : count();
  const seeds = checkSize(() => parseSeeds(flags.seeds ?? range, undefined));

  for (const [name, item] of lists.get('metrics') ?? []) item.check(() => checkMetric(name));
  const selected = flags.metrics?.split(',').map((name) => name.trim());
  selected?.forEach((name) => checkMetric(name));
  const metrics = selected ?? lists.get('metrics')?.keys();
  return { lists, parameters, seeds, metrics: metrics && [...new Set(metrics)], checkSize };
}

function readMap(field: YamlField, expected: string): readonly YamlField[] {
  if (field.node.shape !== 'mapping') throw field.error(`expected a map ${expected}`, []);
  return field.entries();
}

/** A single value is a list of one. */
export function readValues(field: YamlField, textOf = readSetting): Values {
  const key = field.name;
  const values = new Map<string, YamlField>();
  for (const item of field.isList ? field.items() : [field]) {
    const text = textOf(item, field);
    if (values.has(text)) throw item.error(`${text} is listed twice in ${key}; remove one`);
    values.set(text, item);
  }
  if (values.size === 0) throw field.error(`${key} is empty; add a value or remove the key`);
  return values;
}

function readSetting(item: YamlField, { name: key, node }: YamlField): string {
  // Values stay as they are written, so that 0.90 and 1e3 reach a policy unchanged.
  const text = textOfNode(item.node).trim();
  if (text === '')
    throw item.error(`invalid ${key}: expected a value or a list of values; put text with ": " in quotes`);
  if (node.shape === 'list' && node.isFlow && /^[\w-]+=|^[^()]*\([^()]*$/.test(text))
    throw item.error(`a comma has split a value of ${key} at ${text}; put values with commas in quotes`);
  return text;
}
