import { readDocument } from '../../../src/api/yaml/document.ts';
import { lineOf } from '../../../src/api/yaml/node.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { crashPoints } from '../../../src/platform/fault-points.ts';
import { durationMillis, objectSchema, type Schema } from '../../cluster/input/schema.ts';
import { limitsSchema } from '../../cluster/limits.ts';
import { formatErrors } from '../../scenario/parse-scenario.ts';
import { compileSchema, schemaErrors } from '../../scenario/schema-errors.ts';
import { effects } from './call-faults.ts';
import { isComponentScenario, type ComponentScenario } from './component-scenario.ts';
import type { Component } from './component.ts';
import { components } from './registry.ts';
import {
  choiceSchema,
  countSchema,
  durationSchema,
  flagSchema,
  instanceSchema,
  keysSchema,
  mapSchema,
  positiveSchema,
  textSchema,
} from './value-schemas.ts';

const chosen = { resource: textSchema, object: choiceSchema };
const onInstance = { instance: instanceSchema };
const filters = { target: textSchema, verb: textSchema, key: textSchema, ...onInstance };
const chance = { type: 'number', minimum: 0, maximum: 1 };
const deletion = {
  gracePeriodSeconds: countSchema,
  propagationPolicy: { enum: ['Background', 'Foreground', 'Orphan'] },
};
const draft = { ...mapSchema, properties: { metadata: mapSchema }, required: ['metadata'] };

const commonActions = {
  create: keysSchema({ resource: textSchema, object: draft }),
  patch: keysSchema(
    { ...chosen, patch: mapSchema },
    { subresource: textSchema, type: { const: 'strategic' } },
  ),
  'set-owner': keysSchema(
    { ...chosen, owner: keysSchema(chosen) },
    { controller: flagSchema, blockOwnerDeletion: flagSchema },
  ),
  delete: keysSchema(chosen, deletion),
  fault: keysSchema(
    { effect: { enum: Object.keys(effects) }, for: durationSchema },
    { ...filters, times: countSchema, sticky: flagSchema, chance, delay: durationSchema },
  ),
  stale: keysSchema(
    { resource: textSchema, for: durationSchema },
    { end: { enum: ['resume', 'break', 'compact'] } },
  ),
  restart: keysSchema({ how: { enum: ['kill', 'crash', 'stop'] }, after: durationSchema }, onInstance),
  pause: keysSchema({ for: durationSchema }, onInstance),
  'crash-at': keysSchema({ point: { enum: crashPoints }, nth: positiveSchema }, onInstance),
  rare: objectSchema(onInstance),
};
const validators = new Map<Component | undefined, ReturnType<typeof compileSchema>>();

function schemaOf(component: Component | undefined): Schema {
  if (component === undefined)
    return { properties: { component: { enum: components.map(({ name }) => name) } } };
  const { name, settings, actions, twoInstancesShare = 0 } = component;
  const step = keysSchema({ at: durationSchema }, { ...commonActions, ...actions });
  const items = { ...step, minProperties: 2, description: 'a map with the key at and an action' };
  return keysSchema(
    {
      name: textSchema,
      component: textSchema,
      timeline: { type: 'array', items },
      duration: durationSchema,
      ...(settings && { settings: keysSchema(settings) }),
    },
    {
      instances: twoInstancesShare > 0 ? { enum: [1, 2] } : { const: 1 },
      limits: limitsSchema,
      expect: objectSchema({
        complete: { type: 'boolean' },
        accept: { type: 'array', items: { type: 'string', minLength: 1 } },
      }),
      ...(component.generatePolicy !== undefined && { policy: textSchema }),
      ...(!settings && {
        settings: { const: null, description: `no value, because ${name} has no settings` },
      }),
    },
  );
}

/** Returns undefined unless the text is a map with the key `component`. @throws UserError (exit code 2) */
export function parseComponentScenario(content: string, file: string): ComponentScenario | undefined {
  const document = readDocument(content, 'scenario');
  if (!document.ok) return undefined;
  const scenario: object = mapOf(document.value.value);
  if (!isComponentScenario(scenario)) return undefined;
  const component = components.find(({ name }) => name === scenario.component);
  const validate = validators.getOrInsertComputed(component, () => compileSchema(schemaOf(component)));
  const errors = validate(scenario) ? lateSteps(scenario) : schemaErrors(validate.errors ?? []);
  if (errors.length === 0) return scenario;
  const lines = errors.map(
    ({ path, key, message }) => `${file}:${lineOf(document.value.root, path, key)}: ${message}`,
  );
  throw new UserError(formatErrors(lines), { exitCode: 2 });
}

function lateSteps(scenario: ComponentScenario): ReturnType<typeof schemaErrors> {
  const i = scenario.timeline.findIndex(({ at }) => durationMillis(at) > durationMillis(scenario.duration));
  return i < 0 ? [] : [{ path: ['timeline', i], message: `timeline[${i}] is after the end; raise duration` }];
}
