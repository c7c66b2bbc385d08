import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { keepingUrls } from '../../../sim/scenario/controller-run/webhooks.ts';
import { defaultChanges } from '../../../sim/controller-test/default-changes.ts';
import { placeController } from '../../../sim/controller-test/assemble-test.ts';
import { parseBehaviours } from '../../../sim/scenario/parse-behaviours.ts';
import { standInsFor, standInsForController } from '../../../sim/application/stand-ins.ts';
import { changeTitle } from '../../../sim/controller-test/explain.ts';
import { parseChanges } from '../../../sim/controller-test/parse-changes.ts';
import { faultText } from '../../../sim/scenario/controller-run/plan.ts';
import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { fileReader } from '../../../sim/runner/rendering/manifest-files.ts';
import { parsePlan } from '../../../src/cli/commands/sim/controller-options.ts';
import { clientConfig, testWithWebhook } from './webhook-manifests.ts';

function catalogOf(): ObjectCatalog {
  const readFile = fileReader(join(import.meta.dirname, '../../../examples/go-operator'));
  const catalog = new ObjectCatalog({ readFile, directory: '' }, { hasControllers: true });
  expect(catalog.add([{ item: { file: 'manifests' }, locate: () => '' }]).ok).toBe(true);
  return catalog;
}

const parse = (text: string) => parseChanges(text, 'changes.yaml', catalogOf(), (path) => path, undefined);
const without = (...kinds: string[]) =>
  catalogOf().versions.filter(({ object }) => !kinds.includes(object.kind));

describe('the input of a controller test', () => {
  it("finds the controller's container, or else its account", () => {
    const serviceAccount = 'database-system/database-operator';
    expect(placeController(without(), {}).value).toMatchObject({
      serviceAccount,
      image: 'example/database-operator',
    });
    expect(placeController(without('Deployment'), {}).value).toEqual({
      serviceAccount,
      objects: expect.anything(),
    });
    expect(placeController(without('RoleBinding', 'ClusterRoleBinding'), {}).value.notice).toContain(
      'cluster-admin',
    );
    expect(placeController(without(), { serviceAccount: 'other' }).error).toContain('do not define it');
  });

  it('has stand-ins for the classes that samples and changes name', () => {
    const spec = { a: [{ storageClassName: 'standard' }], storageClass: 'own', walStorageClass: '-' };
    const objects = [
      { kind: 'Database', metadata: { name: 'db' }, spec },
      { kind: 'StorageClass', metadata: { name: 'own' } },
    ];
    const changes = [[{ patch: { merge: { spec: { storageClass: 'fast', priorityClassName: 'high' } } } }]];
    const standIns = standInsForController(
      objects.map((object) => ({ object })),
      changes,
    );
    expect(standIns.map(({ note }) => note.object)).toEqual([
      'StorageClass standard',
      'StorageClass fast',
      'PriorityClass high',
    ]);
  });

  it.each([standInsFor, standInsForController])(
    'has a stand-in for the class in a beta annotation (%#)',
    (find) => {
      const metadata = { name: 'data', annotations: { 'volume.beta.kubernetes.io/storage-class': 'old' } };
      const manifest = {
        resource: {},
        object: { kind: 'PersistentVolumeClaim', metadata },
        location: 'claim.yaml',
      };
      expect(find([manifest], [])).toMatchObject([
        { note: { object: 'StorageClass old', location: 'claim.yaml' } },
      ]);
    },
  );

  it('accepts scripted results only if there is a controller', () => {
    const text = '- {http: [{body: {at: 1, after: 2}}]}';
    expect(parseBehaviours(text, 'b.yaml', catalogOf()).ok).toBe(true);
    const application = new ObjectCatalog({ readFile: () => '', directory: '' });
    expect(parseBehaviours(text, 'b.yaml', application).error[0]).toContain('only to your own controllers');
  });

  it('keeps the numbers of the released default changes, and adds guesses after them', () => {
    expect(defaultChanges(without()).changes.map(changeTitle)).toEqual([
      'apply Database db',
      ...[3, 2, 3].map((replicas) => `patch database db merge {"spec":{"replicas":${replicas}}}`),
      'delete database db',
      'apply Database db',
      'patch database db merge {"spec":{"storage":"2Gi"}}',
      'delete database db',
    ]);
  });

  it('reads operations, groups and manifests as changes', () => {
    const text =
      '- delete: {database: db}\n- [{delete: {cm: a}}, {delete: {cm: b}}]\n---\n{apiVersion: v1, kind: Secret, metadata: {name: s}}';
    expect(parse(text).value.map(changeTitle)).toEqual([
      'delete database db',
      'delete cm a, delete cm b',
      'apply Secret s',
    ]);
  });

  it.each([
    ['- delete: {database: db}\n- crash: leader', /^changes.yaml:2: unknown key crash/],
    ['- delete: {databse: db}', /^changes.yaml:1: .*unknown key databse/],
    ['- apply: {file: absent.yaml}', /cannot read absent.yaml/],
    ['- 3', /^changes.yaml:1: change is 3/],
    ['# empty', /has no changes/],
  ])('rejects the changes %j', (text, error) => {
    expect(parse(text).error).toMatch(error);
  });

  it('reads a plan as it is printed, and rejects an invalid one', () => {
    const fault = { fault: 'stale', change: 2, before: 'delete StatefulSet 1', restart: 3 };
    expect(parsePlan({ plan: [faultText(fault)], onlyChanges: '3,2' }, 7, 4)).toEqual({
      seed: 7,
      changes: [2, 3],
      faults: [fault],
    });
    expect(() => parsePlan({ plan: [faultText(fault)] }, 1, 2)).toThrow('there is no change 3');
    expect(() => parsePlan({ plan: ['{fault: crash, change: 1}'] }, 1, 2)).toThrow('missing the key after');
  });
});

it("finds the webhooks that lead to the controller's container, and reports the others", () => {
  const conversion = {
    strategy: 'Webhook',
    webhook: { conversionReviewVersions: ['v1'], clientConfig: clientConfig('app') },
  };
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind: 'Widget', plural: 'widgets' },
      versions: [
        { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
      ],
      conversion,
    },
  };
  expect(testWithWebhook(8443, {}, [definition])).toMatchObject({
    webhooks: {
      port: 8443,
      objects: [{ spec: { conversion } }, { webhooks: [{ name: 'app.example.com' }] }],
    },
    notices: [
      expect.stringContaining('some webhooks of ValidatingWebhookConfiguration checks are not called'),
    ],
  });
});

it('keeps the URL of a webhook into which the controller writes its Service', () => {
  const webhooks = { port: 9443, objects: [{ metadata: { name: 'parts.example.com' } }] };
  const patch = { webhook: { clientConfig: { service: { name: 'app', path: '/convert' } } } };
  const sent = (name: string) => {
    const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`;
    const write = { method: 'PATCH', path, headers: {}, body: Buffer.from(JSON.stringify(patch)) };
    const { body } = keepingUrls(write, webhooks, { address: { host: 'agent-1', port: 9443 } });
    return JSON.parse(Buffer.from(body).toString());
  };
  expect(sent('parts.example.com').webhook.clientConfig).toEqual({
    service: null,
    url: 'https://agent-1:9443/convert',
  });
  expect(sent('others.example.com')).toEqual(patch);
});
