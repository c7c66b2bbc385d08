/** The building blocks with which each layer describes and validates its part of a scenario file. */

import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { memoized } from '../../../src/base/memo.ts';
import { ScenarioError } from './scenario-error.ts';

/** A JSON Schema (draft 7) fragment. Validation errors quote its `description` as the expected value. */
export type Schema = Readonly<Record<string, unknown>>;

/** The type of the values that a schema accepts. The schema must be declared `as const`. */
export type ValueOf<S> = S extends { readonly enum: readonly (infer Choice)[] }
  ? Choice
  : S extends { readonly items: infer Item }
    ? readonly ValueOf<Item>[]
    : S extends { readonly properties: infer Keys; readonly required: readonly (infer Needed)[] }
      ? ValuesOf<Keys> & { readonly [Key in Needed & keyof Keys]: ValueOf<Keys[Key]> }
      : S extends { readonly additionalProperties: infer Each }
        ? Readonly<Record<string, ValueOf<Each>>>
        : S extends { readonly type: infer Name }
          ? Scalars[(Name extends readonly (infer One)[] ? One : Name) & keyof Scalars]
          : unknown;

/** The type of an object whose optional keys have these schemas. */
export type ValuesOf<Keys> = { readonly [Key in keyof Keys]?: ValueOf<Keys[Key]> };

interface Scalars {
  string: string;
  number: number;
  integer: number;
  boolean: boolean;
}

/** Returns the schema of an object that has only the given properties. */
export function objectSchema<const Keys extends Schema, const Needed extends string = never>(
  properties: Keys,
  required: readonly Needed[] = [],
) {
  return { type: 'object', properties, required, additionalProperties: false } as const;
}

export const labelsSchema = {
  type: 'object',
  additionalProperties: {
    type: 'string',
    description: 'text, in quotes if it looks like a number or true or false',
  },
} as const;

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

/** Matches an unsigned duration in the syntax of Go and Kubernetes. */
export const durationPattern = '([0-9]+(\\.[0-9]+)?(ns|us|µs|ms|s|m|h))+';
const wholeDuration = new RegExp(`^${durationPattern}$`);

/** A duration such as `250ms`, `1.5m` or `1m30s`. */
export const durationSchema = {
  type: 'string',
  pattern: wholeDuration.source,
  description: 'a duration such as 250ms, 10s or 1.5m',
} as const;

const millisPerUnit: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Checkers read the durations of behaviours at every tick. */
export const durationMillis = memoized({ lengthMax: 64 }, (text): number => {
  if (!wholeDuration.test(text))
    throw new ScenarioError(`invalid duration "${text}": expected a value such as 250ms, 10s or 1.5m`);
  // parseDurationMillis rounds differently, which would change the runs of existing scenarios.
  return [...text.matchAll(/([0-9.]+)([^0-9]+)/g)].reduce(
    (sum, [, amount, unit]) => sum + Number(amount) * millisPerUnit[unit!]!,
    0,
  );
});

/** Reports an error at a path. The message is appended directly to the text of the path. */
export type Report = (path: YamlPath, message: string) => void;
