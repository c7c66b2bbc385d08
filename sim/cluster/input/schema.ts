/** The building blocks with which each layer describes and validates its part of a scenario file. */

import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { ScenarioError } from './scenario-error.ts';

/** A JSON Schema (draft 7) fragment. Validation errors quote its `description` as the expected value. */
export type Schema = Readonly<Record<string, unknown>>;

/** Returns the schema of an object that has only the given properties. */
export function objectSchema(properties: Schema, required: readonly string[] = []): Schema {
  return { type: 'object', properties, required, additionalProperties: false };
}

export const labelsSchema: Schema = {
  type: 'object',
  additionalProperties: {
    type: 'string',
    description: 'text, in quotes if it looks like a number or true or false',
  },
};

/**
 * Returns a schema that applies `yes` to values that match `test` and `no` to all others. Unlike `anyOf`, it
 * reports errors from the relevant branch only.
 */
export function either(test: Schema, yes: Schema, no: Schema): Schema {
  const branches = [
    { if: test, else: no },
    { if: { not: test }, else: yes },
  ];
  return { allOf: branches, description: no['description'] };
}

/** A duration such as `10s`, `250ms` or `1.5m`. */
export const durationSchema: Schema = {
  type: 'string',
  pattern: '^[0-9]+(\\.[0-9]+)?(ms|s|m)$',
  description: 'a duration such as 250ms, 10s or 1.5m',
};

const millisPerUnit: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000 };

export function durationMillis(text: string): number {
  const [, amount, unit] = /^([0-9.]+)(ms|s|m)$/.exec(text) ?? [];
  const perUnit = millisPerUnit[unit ?? ''];
  if (perUnit === undefined)
    throw new ScenarioError(`invalid duration "${text}": expected a value such as 250ms, 10s or 1.5m`);
  return Number(amount) * perUnit;
}

/** Reports an error at a path. The message is appended directly to the text of the path. */
export type Report = (path: YamlPath, message: string) => void;

/** Formats a path, such as `timeline[0].crash`. */
export function formatPath(path: YamlPath): string {
  if (path.length === 0) return 'the scenario';
  return path
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
    .join('')
    .slice(1);
}
