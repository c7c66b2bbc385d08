import { err, ok } from '../../../src/base/result.ts';
import { readReference, referenceSchema, type NamedObject } from '../../cluster/admin/object-reference.ts';
import { patchObject } from '../../cluster/admin/requests.ts';
import { operation, type PortableAction } from './action.ts';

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
export const scale: PortableAction = {
  ...operation,
  name: 'scale',
  schema,
  prepare(value, scope) {
    const ref = readReference(value as object, schema, scope);
    if (!ref.ok) return ref;
    const { kind, scaling } = ref.value.resource;
    if (scaling === undefined) return err(`names a ${kind}, which has no scale subresource; use \`patch\``);
    return ok({ ref: ref.value, replicas: (value as Scale).replicas } satisfies Scale);
  },
  async perform(value, context) {
    const { ref, replicas } = value as Scale;
    await patchObject(ref, { type: 'merge', subresource: 'scale' }, () => ({ spec: { replicas } }), context);
    return [];
  },
};
