import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import type { JsonMap } from '../../../src/api/formats/json.ts';
import { compareObjects } from '../../../src/api/managed/comparison.ts';
import { fieldsOfNew } from '../../../src/api/managed/creation.ts';
import { unownedFields } from '../../../src/api/managed/managers.ts';
import { resetFieldsOf } from '../../../src/api/managed/reset-fields.ts';
import { emptyObject } from '../../../src/api/managed/tracking.ts';
import { builtinResources } from '../../../src/api/meta/resources.ts';

const container = (name: string): JsonMap => ({
  name,
  image: 'nginx',
  args: ['b', 'a'],
  env: [{ name: 'B', value: '1' }, { name: 'A' }, { name: 'B', value: '2' }],
  ports: [{ containerPort: 80, protocol: 'TCP' }, { containerPort: 80 }],
  resources: { limits: { memory: '1Gi', cpu: '1' } },
  securityContext: {},
});
const pod: JsonMap = {
  kind: 'Pod',
  apiVersion: 'v1',
  metadata: {
    name: 'web',
    uid: 'u',
    labels: { b: '1', a: '2', '10': '3', '9': '4' },
    annotations: {},
    finalizers: ['x/b', 'x/a'],
    ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: 'n', uid: '2' }],
  },
  spec: {
    containers: [container('web'), container('log')],
    nodeSelector: { z: '1', y: '2' },
    volumes: [{ name: 'a', emptyDir: {} }],
    tolerations: [{ key: 'x' }],
    unknown: { a: [1], b: null },
  },
  status: { phase: 'Pending' },
};

/** Returns a copy of `value` without the items and fields for which `shouldKeep` returns false. */
function randomSubset(value: unknown, shouldKeep: () => boolean): unknown {
  if (Array.isArray(value)) return value.filter(shouldKeep).map((item) => randomSubset(item, shouldKeep));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(shouldKeep)
      .map(([key, item]) => [key, randomSubset(item, shouldKeep)]),
  );
}

it('computes the same fields for a new object as a comparison with an empty object', async () => {
  const resource = builtinResources.find(({ kind }) => kind === 'Pod')!;
  const { schema } = resource;
  const empty = emptyObject(schema);
  await fc.assert(
    fc.property(fc.iterator(fc.integer({ min: 0, max: 9 }), { minLength: Infinity }), (randomDigits) => {
      const object = randomSubset(pod, () => randomDigits.next().value !== 0) as JsonMap;
      const reset = resetFieldsOf(resource, '');
      const { changed } = compareObjects(empty, object, schema);
      const expected = changed.recursiveDifference(reset).difference(unownedFields);
      const fields = fieldsOfNew(object, empty, schema, reset, unownedFields);
      // Compares JSON text because key order matters.
      expect(JSON.stringify(fields ?? {})).toBe(JSON.stringify(expected.toFieldsV1()));
    }),
  );
});
