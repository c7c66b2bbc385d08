import { manifestSchema, schemaDefinitions, type Action } from './actions/action.ts';
import { imagesSchema } from './images.ts';
import { actions } from './action-registry.ts';
import { assertionNameSchema as name, conditionSchemas } from '../checks/assertions/assertion.ts';
import { expectationsSchemaWith } from './read-expectations.ts';
import { behavioursSchema } from '../cluster/containers/behaviour-schema.ts';
import { durationPattern, durationSchema, objectSchema, type Schema } from '../cluster/input/schema.ts';
import { Extensions } from './extensions/extensions.ts';
import { guestsSchema } from '../cluster/guests/guest-spec.ts';
import { workloadsSchemaWith } from './workloads/registry.ts';
import { modes } from './scenario.ts';
import { clusterSettings } from './cluster-settings.ts';
import { marked } from '../manifests/field-marks.ts';

const stepSchema = (added: readonly Action[]): Schema => ({
  ...objectSchema({
    at: {
      type: 'string',
      pattern: `^(\\+(${durationPattern}\\.\\.)?)?${durationPattern}$`,
      description: 'a time such as 10s, or +2s or +0s..2s after the previous step',
    },
    when: {
      ...objectSchema({ leader: { const: 'present' }, ...conditionSchemas }),
      minProperties: 1,
      maxProperties: 1,
      description: '`leader: present`, `pods-running: {count: 3}` or `cel: EXPRESSION`',
    },
    within: durationSchema,
    as: name,
    else: { const: 'skip', description: '`else: skip`, which skips the step if it cannot be performed' },
    expect: { enum: ['denied', 'any'] },
    user: { type: 'string', minLength: 1 },
    wait: { type: 'boolean' },
    timeout: durationSchema,
    ...Object.fromEntries([...actions, ...added].map((action) => [action.name, action.schema])),
  }),
  description: 'a step such as `{at: 10s, crash: leader}`',
});

const topLevelSchema = (extensions: Extensions): Schema =>
  objectSchema(
    {
      name,
      about: { type: 'string' },
      modes: {
        type: 'array',
        items: { enum: modes },
        minItems: 1,
        uniqueItems: true,
        description: '[sim], [real] or [sim, real]',
      },
      extensions: {
        type: 'array',
        items: {
          type: 'string',
          minLength: 1,
          description: 'the path of a file with checkers, actions or workloads',
        },
      },
      cluster: objectSchema(
        Object.fromEntries(Object.entries(clusterSettings).map(([key, { schema }]) => [key, schema])),
      ),
      images: imagesSchema,
      'settle-timeout': durationSchema,
      'stand-ins': { type: 'boolean' },
      'hook-timeout': durationSchema,
      objects: { type: 'array', items: manifestSchema },
      controllers: guestsSchema,
      behaviours: behavioursSchema,
      measured: {
        type: 'string',
        minLength: 1,
        description: 'the path of a file that `drydock sim measure` has written',
      },
      workload: workloadsSchemaWith(extensions.workloads),
      timeline: { type: 'array', items: stepSchema(extensions.actions) },
      expect: expectationsSchemaWith([...extensions.checkers.keys()]),
      duration: durationSchema,
      remedy: marked('parent', {
        type: 'object',
        description: 'a patch of the scenario, such as `{cluster: {agents: 3}}`',
      }),
    },
    ['name', 'cluster', 'expect', 'duration'],
  );

/** Returns the JSON Schema (draft 7) of a scenario file that has these extensions. */
export function scenarioSchemaWith(extensions: Extensions): Schema {
  return { ...topLevelSchema(extensions), definitions: schemaDefinitions };
}

export const scenarioSchema: Schema = scenarioSchemaWith(new Extensions());
