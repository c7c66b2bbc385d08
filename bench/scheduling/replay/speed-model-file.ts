import { readFileSync } from 'node:fs';

import { readDocument } from '../../../src/api/yaml/document.ts';
import { lineOf } from '../../../src/api/yaml/node.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { fields, list, text, type Decoder } from '../../../src/scheduler/config/decoders.ts';
import { ConfigurationError } from '../../../src/scheduler/framework.ts';
import type { SpeedModel } from './speed-model.ts';

const factorMax = 1000;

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

const factors = { gpuSpeed: mapOf(factor), nodeSlowdown: factor, rackSlowdown: factor };

const jobFactors: Decoder<NonNullable<SpeedModel['jobs']>[number]> = (value, field) => {
  const { labels, ...own } = fields({ labels: mapOf(text), ...factors })(value, field);
  if (labels === undefined) throw new ConfigurationError(field, 'needs labels, such as {model: vgg16}');
  return { labels, ...own };
};

const speedModel: Decoder<SpeedModel> = fields({ ...factors, jobs: list(jobFactors) });

/** Reads a speed model from a YAML file. @throws UserError (exit code 2) */
export function readSpeedModel(path: string): SpeedModel {
  const invalid = (where: string, problem: string): UserError =>
    new UserError(`invalid speed model ${where}: ${problem}`, { exitCode: 2 });
  let source: string;
  try {
    source = readFileSync(path, 'utf8');
  } catch (error) {
    throw invalid(path, (error as Error).message);
  }
  const document = readDocument(source, 'core');
  if (!document.ok) throw invalid(`${path}:${document.error.line}`, document.error.message);
  const { root, value } = document.value;
  try {
    return speedModel(value, '');
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw invalid(path, (error as Error).message);
    const where = `${path}:${lineOf(root, error.field.match(/[^.[\]]+/g) ?? [])}`;
    throw invalid(where, `${error.field || 'the file'}: ${error.message}`);
  }
}
