import { expect, it } from 'vitest';

import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { defaultChanges } from '../../../sim/controller-test/default-changes.ts';
import { changeTitle } from '../../../sim/controller-test/explain.ts';
import { systematicFaults } from '../../../sim/controller-test/generate-plans.ts';
import { parsePlan } from '../../../src/cli/commands/sim/controller-options.ts';
import { account, deployment } from '../cluster/guests/scripted-guest.ts';

function changesFor(spec, properties, others = []) {
  const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'queues.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'queues', kind: 'Queue' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  };
  const queue = { apiVersion: 'example.com/v1', kind: 'Queue', metadata: { name: 'app' }, spec };
  const catalog = new ObjectCatalog({ readFile: () => '', directory: '' }, { hasControllers: true });
  expect(
    catalog.add([definition, queue, ...others].map((item) => ({ item, locate: () => '' }))).error,
  ).toBeUndefined();
  return defaultChanges(catalog.versions, 'example/app:v1');
}

it.each([
  ['mode', 'a', { enum: ['a', 'b'] }, 'b'],
  ['depth', 5, { maximum: 5 }, 4],
  ['durable', true, {}, false],
  ['image', 'example/queue:1.9', {}, 'example/queue:1.10'],
  ['config', 'a=1', {}, 'a=1\n'],
  ['greeting', 'hello', {}, 'hello2'],
  ['greeting', 'hello', { pattern: '^[a-z]+$' }, undefined],
  ['depth', 5, { 'x-kubernetes-validations': [{ rule: 'self == oldSelf' }] }, undefined],
  ['depth', 5, { description: 'Immutable.' }, undefined],
  ['secretName', 'login', {}, undefined],
  ['paused', false, {}, undefined],
])('edits %s from %j with the schema %j to %j, or else names it', (key, value, schema, edited) => {
  const properties = { [key]: { type: typeof value, ...schema }, unset: { type: 'string' } };
  const { changes, notices } = changesFor({ [key]: value }, properties);
  expect(changes[3]?.[0].patch.merge.spec[key]).toBe(edited);
  expect(notices[0]).toContain('spec.unset');
  expect(notices[0].includes(`spec.${key}`)).toBe(edited === undefined);
});

it("creates a resource together with the objects that it names, except the controller's own", () => {
  const secrets = ['login', 'own', 'unrelated'].map((name) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name },
  }));
  const others = [...secrets, ...account, deployment({ envFrom: [{ secretRef: { name: 'own' } }] })];
  const { changes } = changesFor(
    { a: 'login', b: 'own' },
    { a: { type: 'string' }, b: { type: 'string' } },
    others,
  );
  expect(changes.slice(3).map(changeTitle)).toEqual([
    'delete queue app',
    'delete secret login',
    'apply Secret login, apply Queue app',
  ]);
});

it('hides the first of two objects that are created together', () => {
  const watched = ['Secret', 'Queue'];
  const events = watched.map((kind, revision) => ({
    change: 1,
    point: `create ${kind} 1`,
    verb: 'create',
    kind,
    revision,
    atMillis: 0,
    isApplied: true,
  }));
  expect(systematicFaults({ events, watched, checkpoints: [{ change: 1 }] })[0]).toEqual({
    fault: 'hide',
    change: 1,
    event: 'create Secret 1',
  });
});

it('skips to the deletion of a plan', () => {
  const parse = (by, ...others) =>
    parsePlan({ plan: [`{fault: interrupt, change: 2, after: create Pod 1, by: ${by}}`, ...others] }, 1, 6);
  expect(parse(5).changes).toEqual([1, 2, 5]);
  expect(() => parse(2)).toThrow('expected a later change');
  expect(() => parse(5, '{fault: hide, change: 3}')).toThrow('skips its change');
});
