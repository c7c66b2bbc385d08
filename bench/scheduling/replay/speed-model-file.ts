import { resolve } from 'node:path';

import { UserError } from '../../../src/base/user-error.ts';
import { readUserText } from '../../../src/host/files/input-file.ts';
import { YamlField } from '../../../src/host/files/yaml-field.ts';
import { readModuleGraph } from '../../../src/host/policies/read-bundle.ts';
import { fields, list, text, type Decoder } from '../../../src/scheduler/config/decoders.ts';
import { ConfigurationError } from '../../../src/scheduler/framework.ts';
import type { SpeedCurve, SpeedModel } from '../../../src/scheduler/jobs/speed-model.ts';

export const factorMax = 1000;

const factor: Decoder<number> = (value, field) => {
  if (typeof value === 'number' && value >= 1 / factorMax && value <= factorMax) return value;
  throw new ConfigurationError(field, `must be a number from ${1 / factorMax} to ${factorMax}`);
};

function mapOf<T>(item: Decoder<T>): Decoder<Readonly<Record<string, T>>> {
  return (value, field) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw new ConfigurationError(field, 'must be a map');
    return Object.fromEntries(
      Object.entries(value).map(([key, each]) => [key, item(each, `${field}.${key}`)]),
    );
  };
}

const curve: Decoder<SpeedCurve> = (value, field) => {
  const stated = Object.entries(mapOf(factor)(value, field));
  const points = new Map(stated.map(([multiple, speed]) => [Number(multiple), speed]));
  if (
    [...points.keys()].some((multiple) => !(multiple > 0 && multiple < Infinity)) ||
    (points.get(1) ?? 1) !== 1
  )
    throw new ConfigurationError(field, 'must map multiples of the request to speeds, and 1 to 1');
  return [...points.set(1, 1)].toSorted(([a], [b]) => a - b);
};

const factors = {
  gpuSpeed: mapOf(factor),
  nodeSlowdown: factor,
  rackSlowdown: factor,
  cpuSpeed: curve,
  memorySpeed: curve,
  neighbors: list(fields({ labels: mapOf(text), node: factor, gpu: factor })),
};

const jobFactors: Decoder<NonNullable<SpeedModel['jobs']>[number]> = (value, field) => {
  const { labels, ...own } = fields({ labels: mapOf(text), ...factors })(value, field);
  if (labels === undefined) throw new ConfigurationError(field, 'needs labels, such as {model: vgg16}');
  return { labels, ...own };
};

const speedModel: Decoder<SpeedModel> = fields({ ...factors, jobs: list(jobFactors) });

/** Reads a speed model from a YAML file or a module. @throws UserError (exit code 2) */
export function readSpeedModel(path: string): SpeedModel {
  const label = `invalid speed model ${path}`;
  let root: YamlField | undefined;
  try {
    if (/\.m?[jt]s$/i.test(path)) return { module: readModuleGraph(resolve(path)) };
    root = YamlField.parse(label, readUserText(path));
    return speedModel(root.plain() ?? null, '');
  } catch (error) {
    if (root !== undefined && error instanceof ConfigurationError)
      throw root.error(
        `${error.field || 'the file'}: ${error.message}`,
        error.field.match(/[^.[\]]+/g) ?? [],
      );
    if (error instanceof UserError) throw error;
    throw new UserError(`${label}: ${(error as Error).message}`, { exitCode: 2 });
  }
}
