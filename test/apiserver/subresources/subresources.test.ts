import { beforeEach, describe, expect, it } from 'vitest';

import type { HttpRequest } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import { specimens } from '../../api/specimens/specimens.ts';
import type { Json } from '../harness.ts';
import { Harness, pod, pods, readText } from '../harness.ts';
import { testPlatform } from '../test-platform.ts';

const binding = (node: string): Json => ({
  apiVersion: 'v1',
  kind: 'Binding',
  metadata: { name: 'p' },
  target: { kind: 'Node', name: node },
});

const controllers = '/api/v1/namespaces/default/replicationcontrollers';
const controller: Json = {
  apiVersion: 'v1',
  kind: 'ReplicationController',
  metadata: { name: 'web' },
  spec: {
    replicas: 2,
    selector: { b: '2', a: '1' },
    template: { metadata: { labels: { a: '1', b: '2' } }, spec: { containers: [{ name: 'c', image: 'i' }] } },
  },
};

describe('pods/binding', () => {
  it('assigns a pod to exactly one node when schedulers race', async () => {
    const h = await Harness.start();
    await h.must('POST', pods, pod('p'));
    const nodes = ['n1', 'n2', 'n3', 'n4'];
    const responses = await Promise.all(
      nodes.map((node) => h.call('POST', `${pods}/p/binding`, binding(node))),
    );
    expect(responses.map(({ status }) => status).toSorted()).toEqual([201, 409, 409, 409]);
    const winner = nodes[responses.findIndex(({ status }) => status === 201)];
    expect(responses.find(({ status }) => status === 409)!.json['message']).toBe(
      `Operation cannot be fulfilled on pods/binding "p": pod p is already assigned to node "${winner}"`,
    );
    const bound = await h.must('GET', `${pods}/p`);
    expect(bound['spec'].nodeName).toBe(winner);
    expect(bound['status'].conditions).toMatchObject([{ type: 'PodScheduled', status: 'True' }]);
  });

  it('rejects a pod that is terminating, missing or has another UID', async () => {
    const h = await Harness.start();
    expect((await h.call('POST', `${pods}/p/binding`, binding('n1'))).status).toBe(404);
    await h.must('POST', pods, pod('p', { finalizers: ['example.com/x'] }));
    const other = { ...binding('n1'), metadata: { name: 'p', uid: 'other' } };
    expect((await h.call('POST', `${pods}/p/binding`, other)).status).toBe(409);
    expect((await h.call('POST', `${pods}/p/binding`, { target: { name: 'n1' } })).status).toBe(400);
    await h.must('DELETE', `${pods}/p`);
    expect((await h.call('POST', `${pods}/p/binding`, binding('n1'))).json['message']).toContain(
      'is being deleted',
    );
  });
});

describe('status', () => {
  it('and spec are written separately', async () => {
    const h = await Harness.start();
    const created = await h.must('POST', pods, {
      ...pod('p'),
      status: { phase: 'Running', podIP: '1.2.3.4' },
    });
    expect(created['status'].phase).toBe('Pending');
    const status = { status: { phase: 'Running', podIP: '10.0.0.1' }, spec: { nodeName: 'x' } };
    const { json } = await h.patch(`${pods}/p/status`, status, 'strategic-merge-patch');
    expect([json['status'].podIP, json['spec'].nodeName]).toEqual(['10.0.0.1', undefined]);
    const changed = await h.patch(`${pods}/p`, {
      metadata: { labels: { a: 'b' } },
      status: { podIP: '1.1.1.1' },
    });
    expect([changed.json['status'].podIP, changed.json['metadata'].labels]).toEqual(['10.0.0.1', { a: 'b' }]);
    expect((await h.get(`${pods}/p/status`)).json['status'].podIP).toBe('10.0.0.1');
  });

  it('can be patched for the resources that list it in discovery', async () => {
    const h = await Harness.start();
    const core = await h.must('GET', '/api/v1');
    const objects: Record<string, Json> = {
      pods: pod('x'),
      replicationcontrollers: { ...controller, metadata: { name: 'x' } },
      services: {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'x' },
        spec: { ports: [{ port: 1 }] },
      },
      nodes: { apiVersion: 'v1', kind: 'Node', metadata: { name: 'x' } },
      namespaces: { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'x' } },
    };
    for (const { name, namespaced } of core['resources'] as { name: string; namespaced: boolean }[]) {
      const [resource = '', subresource] = name.split('/');
      if (subresource !== 'status' || objects[resource] === undefined) continue;
      const path = `/api/v1/${namespaced ? 'namespaces/default/' : ''}${resource}`;
      await h.must('POST', path, objects[resource]);
      const condition = { type: 'Ready', status: 'True', lastTransitionTime: '2027-01-15T08:00:00Z' };
      const { json } = await h.patch(`${path}/x/status`, { status: { conditions: [condition] } });
      expect(json['status'].conditions, resource).toMatchObject([condition]);
    }
  });

  it('without labels keeps the labels that default from the template', async () => {
    const h = await Harness.start();
    const { metadata } = await h.must('POST', controllers, controller);
    const written = await h.must('PUT', `${controllers}/web/status`, { metadata: { name: 'web' } });
    expect(written['metadata'].labels).toEqual(metadata.labels);
  });

  it('does not increment the generation', async () => {
    const h = await Harness.start();
    await h.must('POST', controllers, controller);
    const status = await h.patch(`${controllers}/web/status`, { status: { replicas: 2 } });
    expect([status.json['status'].replicas, status.json['metadata'].generation]).toEqual([2, 1]);
    expect((await h.patch(`${controllers}/web`, { spec: { replicas: 3 } })).json['metadata'].generation).toBe(
      2,
    );
  });
});

describe('scale', () => {
  let h: Harness;
  beforeEach(async () => {
    h = await Harness.start();
    await h.must('POST', controllers, controller);
  });

  it.each([
    [{ labels: { 'a b': 'c' } }, 422],
    [{ finalizers: ['plain'] }, 422],
    [{ uid: 'other' }, 409],
  ])('with %j in its metadata is rejected', async (metadata, status) => {
    expect((await h.patch(`${controllers}/web/scale`, { metadata })).status).toBe(status);
  });

  it('reads and sets the replicas', async () => {
    const scale = await h.must('GET', `${controllers}/web/scale`);
    expect(scale).toMatchObject({
      kind: 'Scale',
      apiVersion: 'autoscaling/v1',
      spec: { replicas: 2 },
      status: { replicas: 0, selector: 'a=1,b=2' },
    });
    // kubectl sends this PUT without a Content-Type.
    const put = await h.must('PUT', `${controllers}/web/scale`, { ...scale, spec: { replicas: 5 } });
    expect(put['spec'].replicas).toBe(5);
    expect(
      (await h.call('PUT', `${controllers}/web/scale`, { ...scale, spec: { replicas: 6 } })).status,
    ).toBe(409);
    expect((await h.patch(`${controllers}/web/scale`, { spec: { replicas: 1 } })).json['spec'].replicas).toBe(
      1,
    );
    const stored = await h.must('GET', `${controllers}/web`);
    expect([stored['spec'].replicas, stored['metadata'].generation]).toEqual([1, 3]);
    expect((await h.patch(`${controllers}/web/scale`, { spec: { replicas: -1 } })).status).toBe(422);
  });
});

describe('pods/log', () => {
  it('streams the response of the kubelet', async () => {
    const requests: [Address, HttpRequest][] = [];
    const h = await Harness.start({
      more: { kubelets: { addressTypes: ['ExternalIP', 'InternalIP'] } },
      platform: testPlatform(1, async (address, request) => {
        requests.push([address, request]);
        async function* body(): AsyncGenerator<Uint8Array> {
          yield new TextEncoder().encode('one\n');
          yield new TextEncoder().encode('two\n');
        }
        return { status: 200, headers: {}, body: body() };
      }),
    });
    await h.must('POST', '/api/v1/nodes', {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: 'n1' },
      status: {
        addresses: [
          { type: 'Hostname', address: 'n1' },
          { type: 'InternalIP', address: '10.0.0.7' },
        ],
        daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
      },
    });
    await h.must('POST', pods, pod('p'));
    const early = await h.get(`${pods}/p/log`);
    expect([early.status, early.text]).toEqual([204, '']);
    await h.must('POST', `${pods}/p/binding`, binding('n1'));
    const response = await h.respond('GET', `${pods}/p/log?follow=true&tailLines=5&bogus=1`);
    expect(response.headers['content-type']).toBe('text/plain');
    expect(await readText(response.body)).toBe('one\ntwo\n');
    expect(requests).toMatchObject([
      [{ host: '10.0.0.7', port: 10250 }, { path: '/containerLogs/default/p/c?follow=true&tailLines=5' }],
    ]);
    const wrong = await h.get(`${pods}/p/log?container=nope`);
    expect(wrong.json['message']).toBe('container nope is not valid for pod p');
  });
});

it.each([
  'pods/resize',
  'pods/ephemeralcontainers',
  'apiservices/status',
  'flowschemas/status',
  'prioritylevelconfigurations/status',
  'resourceclaims/status',
  'servicecidrs/status',
  'validatingadmissionpolicies/status',
  'volumeattachments/status',
])('%s cannot change the metadata', async (what) => {
  const [plural, subresource] = what.split('/');
  const { collection, name, object } = specimens.find(({ resource }) => resource.resource === plural)!;
  const h = await Harness.start();
  await h.must('POST', collection, plural === 'pods' ? pod(name) : object);
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name: 'stray', uid: '1' }];
  const metadata = {
    labels: { a: 'stray' },
    annotations: { a: 'stray' },
    finalizers: ['a/stray'],
    ownerReferences,
  };
  const { status, json } = await h.patch(`${collection}/${name}/${subresource}`, { metadata });
  expect(status).toBe(200);
  expect(JSON.stringify({ ...json['metadata'], managedFields: [] })).not.toContain('stray');
});

it('a pod with a scheduling gate cannot be bound', async () => {
  const h = await Harness.start();
  await h.must('POST', pods, pod('p', { spec: { schedulingGates: [{ name: 'quota' }] } }));
  expect((await h.call('POST', `${pods}/p/binding`, binding('n1'))).json).toMatchObject({
    code: 409,
    message: 'Operation cannot be fulfilled on pods/binding "p": pod p has non-empty .spec.schedulingGates',
  });
});

it('namespaces/finalize validates its input and also updates the metadata', async () => {
  const h = await Harness.start();
  const path = '/api/v1/namespaces/a';
  await h.must('POST', '/api/v1/namespaces', { metadata: { name: 'a', finalizers: ['example.com/held'] } });
  await h.must('DELETE', path);
  const finalize = async (finalizers: readonly string[]): Promise<number> =>
    (await h.call('PUT', `${path}/finalize`, { metadata: { name: 'a' }, spec: { finalizers } })).status;
  expect([await finalize(['no name']), await finalize([]), (await h.get(path)).status]).toEqual([
    422, 200, 404,
  ]);
});

it('limits port-forward in base64 to the ports that single-digit channels allow', async () => {
  const h = await Harness.start();
  await h.must('POST', pods, pod('p'));
  const headers = {
    upgrade: 'websocket',
    'sec-websocket-key': 'a2V5',
    'sec-websocket-protocol': 'v4.base64.channel.k8s.io',
  };
  const errorMessageFor = async (ports: string): Promise<unknown> =>
    (await h.get(`${pods}/p/portforward?ports=${ports}`, headers)).json['message'];
  expect(await errorMessageFor('1,2,3,4,5')).toBe('pod p does not have a host assigned');
  expect(await errorMessageFor('1,2,3,4,5,6')).toBe('at most 5 ports can be forwarded at once in base64');
});

describe('the options of log, exec and attach', () => {
  let h: Harness;
  let kubeletPaths: string[];
  beforeEach(async () => {
    kubeletPaths = [];
    h = await Harness.start({
      platform: testPlatform(1, async (_, { path }) => {
        kubeletPaths.push(path);
        return { status: 200, headers: {}, body: new Uint8Array(0) };
      }),
    });
    const status = {
      addresses: [{ type: 'InternalIP', address: '10.0.0.7' }],
      daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
    };
    await h.must('POST', '/api/v1/nodes', { metadata: { name: 'n1' }, status });
    await h.must('POST', pods, pod('p', { spec: { nodeName: 'n1' } }));
  });

  it.each([
    ['tailLines=-1&limitBytes=0', 422, ['tailLines', 'limitBytes']],
    ['sinceSeconds=0', 422, ['sinceSeconds']],
    ['sinceSeconds=1&sinceTime=2020-01-01T00:00:00Z', 422, ['[]']],
    ['stream=Stdout', 422, ['stream']],
    ['tailLines=', 400, undefined],
    ['sinceSeconds=1.5', 400, undefined],
    ['limitBytes=99999999999999999999', 400, undefined],
    ['sinceTime=yesterday', 400, undefined],
  ])('log?%s is rejected with %d before the kubelet is called', async (query, code, fields) => {
    const { json } = await h.get(`${pods}/p/log?${query}`);
    expect([json['code'], json['details']?.causes.map(({ field }) => field)]).toEqual([code, fields]);
    expect(kubeletPaths).toEqual([]);
  });

  it.each([
    ['log?follow=yes&previous=False&tailLines=%2B0', 'containerLogs/default/p/c?follow=true&tailLines=0'],
    ['log?tailLines=9223372036854775807&sinceTime=', 'containerLogs/default/p/c?tailLines=999999999999999'],
    ['exec?command=ls&stdout=True&stdin=0', 'exec/default/p/c?command=ls&output=1'],
    ['attach?command=ls&stderr', 'attach/default/p/c?error=1'],
  ])('%s reaches the kubelet as %s', async (sent, received) => {
    await h.get(`${pods}/p/${sent}`, { connection: 'Upgrade', upgrade: 'SPDY/3.1' });
    expect(kubeletPaths).toEqual([`/${received}`]);
  });
});
