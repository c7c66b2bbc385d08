import { isMap, type JsonMap } from '../../../src/api/formats/json.ts';
import { err, ok } from '../../../src/base/result.ts';
import type { PropagationPolicy } from '../../../src/client/api-client.ts';
import { pods } from '../../../src/client/resources.ts';
import { durationMillis, durationSchema, either, objectSchema } from '../../cluster/input/schema.ts';
import { readReference, referenceSchema, type NamedObject } from '../../cluster/admin/object-reference.ts';
import { readPods } from '../../cluster/admin/pod-selection.ts';
import { deleteObject, get, type DeleteOptions } from '../../cluster/admin/requests.ts';
import { validateSelector } from '../../cluster/input/scenario-scope.ts';
import { operation, podSelectorProperties, type PortableAction } from './action.ts';
import type { PodSelector } from '../../cluster/roles.ts';

const policies: Readonly<Record<string, PropagationPolicy>> = {
  background: 'Background',
  foreground: 'Foreground',
  orphan: 'Orphan',
};

interface Deletion {
  readonly target: NamedObject | PodSelector;
  readonly options: Omit<DeleteOptions, 'uid'>;
}

const optionProperties = {
  cascade: { enum: Object.keys(policies) },
  'grace-period': either({ type: 'string' }, durationSchema, {
    type: 'integer',
    minimum: 0,
    description: 'a number of seconds, or a duration such as 30s',
  }),
};
const namedSchema = referenceSchema('{deployment: web}', optionProperties);
const { pod: _, ...byLabels } = podSelectorProperties;

/**
 * `delete: {deployment: web}` deletes an object, like `kubectl delete --wait=false`. `delete: {pods: {app:
 * web}, count: 1}` deletes pods by their labels.
 */
export const deleteAction: PortableAction<JsonMap, Deletion> = {
  ...operation,
  name: 'delete',
  targets: ({ target }) => ('resource' in target ? { deleted: [target] } : { pods: target }),
  schema: either(
    { type: 'object', required: ['pods'] },
    objectSchema({ ...byLabels, ...optionProperties }),
    namedSchema,
  ),
  prepare(value, scope) {
    const { cascade = 'background', 'grace-period': grace, ...selector } = value;
    const seconds = typeof grace === 'string' ? Math.ceil(durationMillis(grace) / 1000) : grace;
    const options = {
      propagationPolicy: policies[cascade as string]!,
      ...(typeof seconds === 'number' && { gracePeriodSeconds: seconds }),
    };
    if (isMap(selector['pods'])) {
      const problem = validateSelector(selector, scope);
      return problem === undefined ? ok({ target: selector, options }) : err(`selects nothing: ${problem}`);
    }
    const ref = readReference(value, namedSchema, scope);
    return ref.ok ? ok({ target: ref.value, options } satisfies Deletion) : ref;
  },
  async perform({ target, options }, context) {
    const resource = 'resource' in target ? target.resource : pods;
    const objects = 'resource' in target ? [await get(target, context)] : await readPods(target, context);
    for (const { metadata } of objects) {
      const { name, namespace, uid } = metadata;
      await deleteObject({ resource, name, namespace }, { ...options, uid }, context);
    }
    const isNew = objects.some(
      ({ metadata }) =>
        metadata.deletionTimestamp === undefined ||
        (options.gracePeriodSeconds ?? Infinity) < (metadata.deletionGracePeriodSeconds ?? 0),
    );
    return { hosts: [], effect: isNew || 'the object was already being deleted', faults: [] };
  },
};
