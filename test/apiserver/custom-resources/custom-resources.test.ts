import { describe, expect, it } from 'vitest';

import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const widgets = '/apis/example.com/v1/namespaces/default/widgets';

const schema = {
  type: 'object',
  properties: {
    spec: {
      type: 'object',
      required: ['size'],
      properties: {
        size: { type: 'integer', minimum: 1, maximum: 10 },
        color: { type: 'string', default: 'red' },
        fixed: {
          type: 'string',
          'x-kubernetes-validations': [{ rule: 'self == oldSelf', message: 'fixed is immutable' }],
        },
        replicas: { type: 'integer', default: 1 },
      },
      'x-kubernetes-validations': [
        { rule: "self.color != 'black'", messageExpression: "'no ' + self.color", fieldPath: '.color' },
      ],
    },
    status: { type: 'object', properties: { phase: { type: 'string' }, replicas: { type: 'integer' } } },
  },
};

function definition(versions: Json[] = [], more: Json = {}): Json {
  const v1 = {
    name: 'v1',
    served: true,
    storage: true,
    schema: { openAPIV3Schema: schema },
    subresources: {
      status: {},
      scale: { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' },
    },
    additionalPrinterColumns: [{ name: 'Size', type: 'integer', jsonPath: '.spec.size' }],
    selectableFields: [{ jsonPath: '.spec.color' }],
  };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget', shortNames: ['wg'] },
      versions: [v1, ...versions],
      ...more,
    },
  };
}

function widget(name: string, spec: Json, more: Json = {}): Json {
  return { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name }, spec, ...more };
}

async function withWidgets(...options: Parameters<typeof definition>): Promise<Harness> {
  const harness = await Harness.start();
  await harness.must('POST', definitions, definition(...options));
  await settle();
  return harness;
}

describe('custom resources', () => {
  it('are served once their definition is established, and appear in discovery and OpenAPI', async () => {
    const harness = await withWidgets();
    const { status } = (await harness.get(`${definitions}/widgets.example.com`)).json;
    expect(status.conditions.map(({ type, status: value }: Json) => `${type}=${value}`)).toEqual([
      'NamesAccepted=True',
      'Established=True',
    ]);
    expect(status.acceptedNames).toMatchObject({ plural: 'widgets', kind: 'Widget', listKind: 'WidgetList' });
    expect(
      (await harness.get('/apis/example.com/v1')).json['resources'].map((one: Json) => one['name']),
    ).toEqual(['widgets', 'widgets/status', 'widgets/scale']);
    const document = (await harness.get('/openapi/v3/apis/example.com/v1')).json;
    expect(document['components'].schemas['com.example.v1.Widget'].properties.spec.properties.size).toEqual({
      type: 'integer',
      minimum: 1,
      maximum: 10,
    });
    expect((await harness.get('/openapi/v2')).json['definitions']).toHaveProperty(['com.example.v1.Widget']);
    const accept = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf';
    expect((await harness.get('/openapi/v2', { accept })).text).toContain('com.example.v1.Widget');
  });

  it('accept every patch type that their OpenAPI document lists, because kubectl relies on it', async () => {
    const harness = await withWidgets();
    const { paths } = (await harness.get('/openapi/v3/apis/example.com/v1')).json;
    const { patch, put } = paths['/apis/example.com/v1/namespaces/{namespace}/widgets/{name}'];
    await harness.must('POST', widgets, widget('a', { size: 1 }));
    for (const type of Object.keys(patch.requestBody.content)) {
      const { status } = await harness.call(
        'PATCH',
        `${widgets}/a`,
        {},
        { headers: { 'content-type': type } },
      );
      expect(status, type).not.toBe(415);
    }
    expect(Object.keys(put.requestBody.content)).toEqual(['application/json', 'application/yaml']);
  });

  it('are pruned, defaulted and validated', async () => {
    const harness = await withWidgets();
    const created = await harness.call('POST', widgets, widget('a', { size: 1, junk: 1 }, { extra: 1 }));
    expect(created.json['spec']).toEqual({ size: 1, color: 'red', replicas: 1 });
    expect(created.headers['warning']).toBe(
      '299 - "unknown field \\"extra\\"", 299 - "unknown field \\"spec.junk\\""',
    );
    const rejected = await harness.call('POST', widgets, widget('b', { size: 11 }));
    expect(rejected.json['message']).toBe(
      'Widget.example.com "b" is invalid: spec.size: Invalid value: 11: spec.size in body should be less than or equal to 10',
    );
    const black = await harness.call('POST', widgets, widget('b', { size: 1, color: 'black' }));
    expect(black.json['message']).toBe(
      'Widget.example.com "b" is invalid: spec.color: Invalid value: no black',
    );
  });

  it('enforce transition rules', async () => {
    const harness = await withWidgets();
    await harness.must('POST', widgets, widget('a', { size: 1 }));
    const first = await harness.patch(`${widgets}/a`, { spec: { fixed: 'one' } });
    expect(first.json['metadata'].generation).toBe(2);
    const second = await harness.patch(`${widgets}/a`, { spec: { fixed: 'two' } });
    expect(second.json['message']).toBe(
      'Widget.example.com "a" is invalid: spec.fixed: Invalid value: "two": fixed is immutable',
    );
    expect((await harness.patch(`${widgets}/a`, {}, 'strategic-merge-patch')).status).toBe(415);
  });

  it('have a status and a scale', async () => {
    const harness = await withWidgets();
    await harness.must('POST', widgets, widget('a', { size: 1 }, { status: { phase: 'X' } }));
    expect((await harness.get(`${widgets}/a`)).json['status']).toBeUndefined();
    const status = await harness.patch(`${widgets}/a/status`, { status: { replicas: 2 }, spec: { size: 9 } });
    expect([status.json['status'], status.json['spec'].size]).toEqual([{ replicas: 2 }, 1]);
    await harness.patch(`${widgets}/a/scale`, { spec: { replicas: 4 } });
    const scale = (await harness.get(`${widgets}/a/scale`)).json;
    expect([scale['spec'], scale['status']]).toEqual([{ replicas: 4 }, { replicas: 2 }]);
  });

  it('are listed, selected, watched and shown as tables', async () => {
    const harness = await withWidgets();
    const watch = await harness.watch(`${widgets}?watch=true`);
    await harness.must('POST', widgets, widget('a', { size: 1 }));
    await harness.must('POST', widgets, widget('b', { size: 2, color: 'blue' }));
    await settle();
    expect(watch.summary()).toEqual(['ADDED a', 'ADDED b']);
    const blue = await harness.get(`${widgets}?fieldSelector=spec.color%3Dblue`);
    expect(blue.json['items'].map((one: Json) => one['metadata'].name)).toEqual(['b']);
    const table = await harness.get(widgets, { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' });
    expect(table.json['rows'].map(({ cells }: Json) => cells)).toEqual([
      ['a', 1],
      ['b', 2],
    ]);
  });

  it('are one object in all versions', async () => {
    const v2Schema = {
      type: 'object',
      properties: {
        spec: {
          type: 'object',
          properties: { size: { type: 'integer' }, b: { type: 'string', default: 'two' } },
        },
      },
    };
    const v2 = { name: 'v2', served: true, storage: false, schema: { openAPIV3Schema: v2Schema } };
    const harness = await withWidgets([v2]);
    await harness.must('POST', widgets, widget('a', { size: 3 }));
    const seen = await harness.get(`${widgets.replace('/v1/', '/v2/')}/a`);
    expect([seen.json['apiVersion'], seen.json['spec']]).toEqual(['example.com/v2', { size: 3 }]);
  });

  it('are deleted before their definition', async () => {
    const harness = await withWidgets();
    await harness.must('POST', widgets, widget('a', { size: 1 }));
    const deleted = await harness.call('DELETE', `${definitions}/widgets.example.com`);
    expect(deleted.json['metadata'].finalizers).toEqual(['customresourcecleanup.apiextensions.k8s.io']);
    await settle();
    const left = await harness.get(`${definitions}/widgets.example.com`);
    expect(left.json).toMatchObject({ code: 404 });
    expect((await harness.get(widgets)).status).toBe(404);
  });

  it('cannot be created while their definition is terminating', async () => {
    const harness = await withWidgets();
    const held = widget('a', { size: 1 }, { metadata: { name: 'a', finalizers: ['example.com/held'] } });
    await harness.must('POST', widgets, held);
    await harness.call('DELETE', `${definitions}/widgets.example.com`);
    await settle();
    const expectedError = {
      reason: 'Forbidden',
      message:
        'widgets.example.com "b" is forbidden: create not allowed while custom resource definition is terminating',
      details: { group: 'example.com', kind: 'widgets' },
      code: 403,
    };
    const late = widget('b', { size: 1 });
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    expect(
      (await harness.call('PATCH', `${widgets}/b?fieldManager=me`, late, { headers })).json,
    ).toMatchObject(expectedError);
    expect((await harness.call('POST', widgets, late)).json).toMatchObject(expectedError);
    expect((await harness.get(`${widgets}/a`)).status).toBe(200);
  });

  it('use the listKind of their definition', async () => {
    const names = { plural: 'widgets', kind: 'Widget', listKind: 'WidgetSet' };
    const harness = await withWidgets([], { names });
    expect((await harness.get(widgets)).json).toMatchObject({ kind: 'WidgetSet', items: [] });
    const { json } = await harness.get('/openapi/v3/apis/example.com/v1');
    expect(Object.keys(json['components'].schemas)).toContain('com.example.v1.WidgetSet');
  });

  it('are not established while their names conflict', async () => {
    const harness = await withWidgets();
    const other = definition();
    other['metadata'].name = 'gadgets.example.com';
    other['spec'].names = { plural: 'gadgets', kind: 'Widget' };
    await harness.must('POST', definitions, other);
    await settle();
    const { conditions } = (await harness.get(`${definitions}/gadgets.example.com`)).json['status'];
    expect(conditions[0]).toMatchObject({
      reason: 'ListKindConflict',
      message: '"WidgetList" is already in use',
    });
    expect(conditions[1]).toMatchObject({ type: 'Established', status: 'False' });
  });
});

it('a custom resource is not written again if only its key order changes', async () => {
  const harness = await withWidgets();
  const created = await harness.must('POST', widgets, widget('a', { size: 1, color: 'red', replicas: 1 }));
  const spec = { replicas: 1, color: 'red', size: 1 };
  expect(await harness.must('PUT', `${widgets}/a`, { ...created, spec })).toEqual(created);
});

it('the status is owned with the object only if there is no status subresource, whatever the schema', async () => {
  const anything = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const ownedIn = async (openAPIV3Schema: Json, subresources: Json): Promise<readonly string[]> => {
    const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema }, subresources };
    const harness = await withWidgets([], { versions: [version] });
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    const body = widget('a', { size: 1 }, { status: { phase: 'Up' } });
    const { metadata } = await harness.must('PATCH', `${widgets}/a?fieldManager=me`, body, { headers });
    return Object.keys(metadata.managedFields[0].fieldsV1);
  };
  expect(await ownedIn(schema, {})).toEqual(['f:spec', 'f:status']);
  expect(await ownedIn(anything, { status: {} })).toEqual(['f:spec']);
});

it('a custom resource can be scaled without a resourceVersion', async () => {
  const harness = await withWidgets();
  await harness.must('POST', widgets, widget('a', { size: 1 }));
  const scale = {
    apiVersion: 'autoscaling/v1',
    kind: 'Scale',
    metadata: { name: 'a' },
    spec: { replicas: 3 },
  };
  expect((await harness.call('PUT', `${widgets}/a/scale`, scale)).json['spec']).toEqual({ replicas: 3 });
});
