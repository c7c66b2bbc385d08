import { beforeEach, expect, it } from 'vitest';

import { podWarnings } from '../../../src/api/pods/warnings.ts';
import { configMap, configMaps, Harness } from '../harness.ts';
import { settle } from '../test-platform.ts';

/**
 * Cases that fuzzing does not find: the reserved names and the limits of JavaScript itself. Each once crashed
 * the server.
 */

let api: Harness;
beforeEach(async () => void (api = await Harness.start()));

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

function wellsOf(openAPIV3Schema: object): object {
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  const spec = { group: 'a.test', scope: 'Cluster', names: { kind: 'Well', plural: 'wells' }, versions };
  return { metadata: { name: 'wells.a.test' }, spec };
}

/** Defines a kind that accepts any fields, and returns the path of its collection. */
async function defineWells(): Promise<string> {
  await api.must(
    'POST',
    definitions,
    wellsOf({ type: 'object', 'x-kubernetes-preserve-unknown-fields': true }),
  );
  await settle();
  return '/apis/a.test/v1/wells';
}

const well = { apiVersion: 'a.test/v1', kind: 'Well', metadata: { name: 'a' } };

it.each(['apiVersion', 'kind'])(
  'rejects a custom resource whose %s cannot be converted to a string',
  async (field) => {
    const wells = await defineWells();
    await api.must('POST', wells, well);
    expect((await api.patch(`${wells}/a`, { [field]: { toString: 1 } })).status).toBe(400);
  },
);

it.each(['apiVersion', 'kind'])(
  'rejects a patch to a %s that cannot be converted to a string',
  async (field) => {
    await api.must('POST', configMaps, configMap('a'));
    expect((await api.patch(`${configMaps}/a`, { [field]: { toString: 1 } })).status).toBe(422);
  },
);

it.each([
  ['9999-12-31T23:59:59-23:59', '9999-12-31T23:59:59Z'],
  ['0000-01-01T00:00:00+23:59', '0000-01-01T00:00:00Z'],
])('clamps %s to years with four digits', async (timeAdded, kept) => {
  const node = { metadata: { name: 'a' }, spec: { taints: [{ key: 'a', effect: 'NoExecute', timeAdded }] } };
  expect((await api.must('POST', '/api/v1/nodes', node))['spec'].taints[0].timeAdded).toBe(kept);
});

/** More than the maximum number of arguments of a function call. */
const many = 130_000;
const times = <T>(length: number, item: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => item(index));
const manyKeys = (prefix: string, length: number): object =>
  Object.fromEntries(times(length, (index) => [prefix + index, '']));

it('rejects very many containers before validating each one', async () => {
  const pods = '/api/v1/namespaces/default/pods';
  const spec = { containers: times(many, () => ({})) };
  expect((await api.respond('POST', pods, { metadata: { name: 'a' }, spec })).status).toBe(413);
  await api.must('POST', pods, {
    metadata: { name: 'a' },
    spec: { containers: [{ name: 'a', image: 'a' }] },
  });
  expect((await api.patch(`${pods}/a`, { spec })).status).toBe(413);
});

it('rejects very many invalid annotations', async () => {
  expect(
    (await api.respond('POST', configMaps, configMap('a', {}, { annotations: manyKeys('-', 24_000) })))
      .status,
  ).toBe(422);
});

it('drops very many unknown fields of the metadata of a custom resource', async () => {
  const object = { ...well, metadata: { name: 'a', ...manyKeys('a', 60_000) } };
  expect((await api.respond('POST', await defineWells(), object)).status).toBe(201);
});

it.each([
  ['files', { volumes: [{ name: 'a', secret: { items: times(600, () => ({ key: 'a', path: 'a' })) } }] }],
  ['ports', { containers: [{ name: 'a', ports: times(600, () => ({ containerPort: 80 })) }] }],
  ['empty sources', { volumes: [{ name: 'a', projected: { sources: times(many, () => ({})) } }] }],
])('limits the warnings for very many duplicate %s', (_, spec) => {
  const { length } = podWarnings({ spec }, '');
  expect(length).toBeGreaterThan(0);
  expect(length).toBeLessThan(2000);
});

it('reports each duplicate of a topology term once', async () => {
  const term = { matchLabelExpressions: [{ key: 'a', values: ['a'] }] };
  const object = { metadata: { name: 'a' }, provisioner: 'a', allowedTopologies: times(4, () => term) };
  const { json } = await api.call('POST', '/apis/storage.k8s.io/v1/storageclasses', object);
  expect(json['details'].causes).toHaveLength(3);
});

it('limits the size of a validation error', async () => {
  const properties = {
    ['a'.repeat(500_000)]: {
      type: 'object',
      properties: Object.fromEntries(times(1200, (index) => [index, {}])),
    },
  };
  const { status, text } = await api.call('POST', definitions, wellsOf({ type: 'object', properties }));
  expect(status).toBe(422);
  expect(text.length).toBeLessThan(10_000_000);
});
