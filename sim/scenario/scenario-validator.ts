import { Ajv, type ValidateFunction } from 'ajv';

import type { Extensions } from './extensions/extensions.ts';
import { scenarioSchemaWith } from './scenario-schema.ts';

/** The last validator is cached, because compiling the schema takes longer than most swarm runs. */
let cached: { readonly key: string; readonly validate: ValidateFunction } | undefined;

/** Returns the function that validates a scenario with these extensions against its schema. */
export function validatorOf(extensions: Extensions): ValidateFunction {
  const key = JSON.stringify([[...extensions.checkers.keys()], extensions.actions, extensions.workloads]);
  if (cached?.key !== key) {
    // Inlining and optimizing take longer than they save, because a process validates few scenarios.
    const compiler = { inlineRefs: false, code: { optimize: false }, logger: false } as const;
    const ajv = new Ajv({ allErrors: true, verbose: true, allowUnionTypes: true, ...compiler });
    cached = { key, validate: ajv.compile(scenarioSchemaWith(extensions)) };
  }
  return cached.validate;
}
