import { describe, expect, it } from 'vitest';

import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const apiServices = '/apis/apiregistration.k8s.io/v1/apiservices';

function apiService(spec: Json = {}): Json {
  return {
    apiVersion: 'apiregistration.k8s.io/v1',
    kind: 'APIService',
    metadata: { name: 'v1beta1.metrics.k8s.io' },
    spec: {
      group: 'metrics.k8s.io',
      version: 'v1beta1',
      groupPriorityMinimum: 100,
      versionPriority: 100,
      insecureSkipTLSVerify: true,
      service: { namespace: 'kube-system', name: 'metrics' },
      ...spec,
    },
  };
}

const podMetrics = {
  kind: 'APIResourceList',
  apiVersion: 'v1',
  groupVersion: 'metrics.k8s.io/v1beta1',
  resources: [
    { name: 'pods', singularName: '', namespaced: true, kind: 'PodMetrics', verbs: ['get', 'list'] },
  ],
};

const description = {
  get: { responses: { 200: { description: 'OK', schema: { $ref: '#/definitions/PodMetrics' } } } },
};
const responses: Readonly<Record<string, Json>> = {
  '/apis/metrics.k8s.io/v1beta1': podMetrics,
  '/openapi/v2': {
    paths: { '/apis/metrics.k8s.io/v1beta1/pods': description },
    definitions: { PodMetrics: { type: 'object' } },
  },
};

describe('APIServices', () => {
  it('exist for the group versions that this server serves', async () => {
    const harness = await Harness.start();
    const { items } = await harness.must('GET', apiServices);
    const names = (items as Json[]).map(({ metadata }) => metadata.name as string);
    expect(names).toContain('v1.');
    expect(names).toContain('v1.authorization.k8s.io');
    expect(names).not.toContain('v1.apiregistration.k8s.io');
    const apps = await harness.must('GET', `${apiServices}/v1.apps`);
    expect(apps['spec']).toEqual({
      group: 'apps',
      version: 'v1',
      groupPriorityMinimum: 17_800,
      versionPriority: 15,
    });
    expect(apps['status'].conditions[0]).toMatchObject({
      type: 'Available',
      status: 'True',
      reason: 'Local',
    });
  });

  it('are validated', async () => {
    const harness = await Harness.start();
    const service = { namespace: '', name: 'x', port: 0 };
    const response = await harness.call('POST', apiServices, apiService({ version: 'v2', service }));
    expect(response.json['message']).toBe(
      'APIService.apiregistration.k8s.io "v1beta1.metrics.k8s.io" is invalid: [metadata.name: Invalid value: "v1beta1.metrics.k8s.io": must be `spec.version+"."+spec.group`: "v2.metrics.k8s.io", spec.service.namespace: Required value, spec.service.port: Invalid value: 0: port is not valid: must be between 1 and 65535, inclusive]',
    );
  });

  it('proxy to an extension server once it is available', async () => {
    const seen: [Address, HttpRequest][] = [];
    let schemas: string | undefined;
    const remote = async (address: Address, request: HttpRequest): Promise<HttpResponse> => {
      seen.push([address, request]);
      if (request.headers['upgrade'] !== undefined) return { status: 101, headers: {}, body: request.body };
      const body = responses[request.path] ?? { kind: 'PodMetricsList' };
      const bytes = new TextEncoder().encode(
        (request.path === '/openapi/v2' && schemas) || JSON.stringify(body),
      );
      return { status: 200, headers: { 'content-type': 'application/json' }, body: bytes };
    };
    const harness = await Harness.start({ platform: testPlatform(1, remote) });
    await harness.must('POST', apiServices, apiService());
    await settle();
    const waiting = await harness.must('GET', `${apiServices}/v1beta1.metrics.k8s.io`);
    expect(waiting['status'].conditions[0]).toMatchObject({ status: 'False', reason: 'ServiceNotFound' });
    const path = '/apis/metrics.k8s.io/v1beta1/pods?limit=5';
    expect(await harness.get(path)).toMatchObject({ status: 503, text: 'service unavailable\n' });
    const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
    const discovered = async () => (await harness.get('/apis', { accept })).json['items'].at(-1).versions;
    expect(await discovered()).toEqual([{ version: 'v1beta1', freshness: 'Stale' }]);

    await harness.must('POST', '/api/v1/namespaces/kube-system/services', {
      metadata: { name: 'metrics' },
      spec: { clusterIP: '10.96.0.77', ports: [{ port: 443 }] },
    });
    await harness.must('POST', '/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices', {
      metadata: { name: 'metrics-1', labels: { 'kubernetes.io/service-name': 'metrics' } },
      addressType: 'IPv4',
      endpoints: [{ addresses: ['10.0.0.1'] }],
      ports: [{ name: '', port: 4443 }],
    });
    await harness.platform.clock.advance(2000);
    const found = await harness.must('GET', `${apiServices}/v1beta1.metrics.k8s.io`);
    expect(found['status'].conditions[0]).toMatchObject({ status: 'True', reason: 'Passed' });
    expect(await discovered()).toMatchObject([{ freshness: 'Current' }]);

    const headers = { authorization: 'Bearer secret', 'x-remote-user': 'somebody-else' };
    expect((await harness.get(path, headers)).json).toEqual({ kind: 'PodMetricsList' });
    const [address, request] = seen.at(-1)!;
    expect(address).toEqual({ host: '10.96.0.77', port: 443 });
    expect(request).toMatchObject({
      path,
      headers: { 'x-remote-user': 'admin' },
      repeated: { 'x-remote-group': ['system:masters', 'system:authenticated'] },
    });
    expect(request.headers['authorization']).toBeUndefined();

    const upgrade = { connection: 'Upgrade', upgrade: 'websocket' };
    const upgraded = await harness.respond('GET', path, undefined, { headers: upgrade });
    expect(upgraded).toMatchObject({ status: 101, upgrade: expect.any(Function) });
    expect(seen.at(-1)![1].headers).toMatchObject({ ...upgrade, 'x-remote-user': 'admin' });

    await harness.get('/openapi/v3/apis/metrics.k8s.io/v1beta1?hash=OURS');
    expect(seen.at(-1)![1].path).toBe('/openapi/v3/apis/metrics.k8s.io/v1beta1');

    const { groups } = await harness.must('GET', '/apis');
    expect((groups as Json[]).map(({ name }) => name as string)).toContain('metrics.k8s.io');

    const { paths, definitions } = await harness.must('GET', '/openapi/v2');
    expect(paths['/apis/metrics.k8s.io/v1beta1/pods']).toEqual({ get: description.get });
    expect(definitions).toMatchObject({ PodMetrics: { type: 'object' }, 'io.k8s.api.core.v1.Pod': {} });

    // An OpenAPI document that is nested too deeply is ignored.
    schemas = `{"paths":{"/apis/metrics.k8s.io/v1beta1/pods":${'['.repeat(20_000)}${']'.repeat(20_000)}}}`;
    await harness.platform.clock.advance(120_000);
    expect((await harness.get('/openapi/v2')).status).toBe(200);
  });
});
