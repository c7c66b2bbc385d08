import type { ValidateFunction } from 'ajv';

import type { Extensions } from './extensions/extensions.ts';
import { scenarioSchemaWith } from './scenario-schema.ts';
import { compileSchema } from './schema-errors.ts';

/** The last validator is cached, because compiling the schema takes longer than most swarm runs. */
let cached: { readonly key: string; readonly validate: ValidateFunction } | undefined;

/** Returns the function that validates a scenario with these extensions against its schema. */
export function validatorOf(extensions: Extensions): ValidateFunction {
  const key = JSON.stringify([[...extensions.checkers.keys()], extensions.actions, extensions.workloads]);
  if (cached?.key !== key) cached = { key, validate: compileSchema(scenarioSchemaWith(extensions)) };
  return cached.validate;
}
