import { err, ok } from '../../../src/base/result.ts';
import { readReference, referenceSchema, type NamedObject } from '../../cluster/admin/object-reference.ts';
import { patchObject, type ObjectRef, type Operator } from '../../cluster/admin/requests.ts';
import { operation, type PortableAction } from './action.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { must } from '../../../src/base/assert.ts';
import { pendingEffect } from '../effects.ts';

interface Scale {
  readonly ref: NamedObject;
  readonly replicas: number;
}

const schema = referenceSchema(
  '{deployment: web, replicas: 10}',
  { replicas: { type: 'integer', minimum: 0 } },
  ['replicas'],
);

/** `scale: {deployment: web, replicas: 10}` sets the replicas through the scale subresource, like `kubectl scale`. */
export const scale: PortableAction<Pick<Scale, 'replicas'>, Scale> = {
  ...operation,
  name: 'scale',
  targets: ({ ref }) => ({ workloads: [ref] }),
  schema,
  prepare(value, scope) {
    const ref = readReference(value, schema, scope);
    if (!ref.ok) return ref;
    const { kind, scaling } = ref.value.resource;
    if (scaling === undefined) return err(`names a ${kind}, which has no scale subresource; use \`patch\``);
    return ok({ ref: ref.value, replicas: value.replicas } satisfies Scale);
  },
  async perform({ ref, replicas }, context) {
    const { effect, occur } = pendingEffect(`${ref.name} already had ${replicas} replicas`);
    await setReplicas(ref, replicas, { ...context, onChange: occur });
    return { hosts: [], effect, faults: [] };
  },
};

/** Scales an object of a built-in kind. */
export function scaleWorkload(workload: ApiObject, replicas: number, operator: Operator): Promise<void> {
  const resource = must(builtinResources.find(({ kind }) => kind === workload.kind));
  const { name, namespace } = workload.metadata;
  return setReplicas({ resource, name, namespace }, replicas, operator);
}

function setReplicas(ref: ObjectRef, replicas: number, operator: Operator): Promise<void> {
  return patchObject(ref, { type: 'merge', subresource: 'scale' }, () => ({ spec: { replicas } }), operator);
}
