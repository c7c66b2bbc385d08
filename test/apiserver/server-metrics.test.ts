import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { Metrics } from '../../src/base/metrics.ts';
import { Harness } from './harness.ts';
import { testPlatform } from './test-platform.ts';

describe('/metrics', () => {
  it('labels only served resources, never names that a client made up', async () => {
    const h = await Harness.start();
    const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } };
    await h.respond('POST', '/api/v1/namespaces/default/configmaps', body);
    for (const name of ['one', 'two']) await h.get(`/api/v1/namespaces/default/${name}`);
    const { text } = await h.get('/metrics');
    expect(text).toContain(
      'apiserver_request_total{code="201",component="apiserver",dry_run="",group="",resource="configmaps",scope="resource",subresource="",verb="POST",version="v1"} 1',
    );
    expect(text).toMatch(/apiserver_request_duration_seconds_count\{.*resource="configmaps".*\} 1/);
    expect(text).toContain('apiserver_current_inflight_requests{request_kind="readOnly"} 1');
    expect(text).toMatch(
      /etcd_request_duration_seconds_count\{group="",operation="create",resource="configmaps"\} 1/,
    );
    expect(text).not.toContain('resource="one"');
    const series = text.match(/^[^#].*(?= )/gm);
    expect(new Set(series).size).toBe(series.length);
    expect(text).toMatch(/apiserver_request_total\{code="404",.*resource="",.*\} 2/);
  });

  it('does not label a made-up subresource of a review', async () => {
    const h = await Harness.start();
    await h.get('/apis/authentication.k8s.io/v1/tokenreviews/a/madeup');
    expect((await h.get('/metrics')).text).not.toContain('madeup');
  });

  it('counts a webhook, and leaves its time out of the SLI duration', async () => {
    const platform = testPlatform(1, async (_, { body }) => {
      await platform.clock.advance(2000);
      const { request, ...review } = JSON.parse(new TextDecoder().decode(body));
      const response = { uid: request.uid, allowed: false };
      return { status: 200, headers: {}, body: encodeUtf8(JSON.stringify({ ...review, response })) };
    });
    const h = await Harness.start({ platform: { ...platform, metrics: new Metrics() } });
    await h.call('POST', '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
      metadata: { name: 'slow' },
      webhooks: [
        {
          name: 'slow.example.com',
          clientConfig: { url: 'https://slow.example.com' },
          rules: [
            { apiGroups: [''], apiVersions: ['v1'], resources: ['configmaps'], operations: ['CREATE'] },
          ],
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
        },
      ],
    });
    const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } };
    expect((await h.call('POST', '/api/v1/namespaces/default/configmaps', body)).status).toBe(400);
    const { text } = await h.get('/metrics');
    expect(text).toMatch(/^apiserver_request_duration_seconds_sum\{.*"configmaps".*\} 2$/m);
    expect(text).toMatch(/^apiserver_request_sli_duration_seconds_sum\{.*"configmaps".*\} 0$/m);
    expect(text).toContain(
      'apiserver_admission_webhook_rejection_count{error_type="no_error",name="slow.example.com",operation="CREATE",rejection_code="400",type="validating"} 1',
    );
  });

  it('serves one component, and the others if it does not respond', async () => {
    const h = await Harness.start({ more: { componentMetrics: new Map([['etcd', async () => undefined]]) } });
    const statuses = [];
    for (const query of ['', '?component=apiserver', '?component=etcd', '?component=constructor'])
      statuses.push((await h.get(`/metrics${query}`)).status);
    expect(statuses).toEqual([200, 200, 503, 400]);
  });

  it('lets only system:monitoring read it before the RBAC rules are loaded, and denies nothing', async () => {
    // The server is not started, so its caches stay empty, as without a quorum.
    const h = new Harness();
    const statusOf = async (group, path) =>
      (await h.call('GET', path, undefined, { identity: { user: 'u', groups: [group] } })).status;
    expect(await statusOf('system:monitoring', '/metrics')).toBe(200);
    expect(await statusOf('system:monitoring', '/api/v1/nodes')).toBe(503);
    expect(await statusOf('others', '/metrics')).toBe(503);
    const { headers } = await h.call('GET', '/api/v1/services', undefined, {
      identity: { user: 'u', groups: [] },
    });
    expect(headers['retry-after']).toBe('1');
  });

  it('counts an unauthenticated request with an unknown method, which HTTP/2 allows', async () => {
    const h = await Harness.start();
    expect((await h.call('constructor', '/', undefined, { identity: null })).status).toBe(403);
    expect((await h.get('/metrics')).text).toMatch(/apiserver_request_total\{code="403",.*verb="other"/);
  });
});

it('reports the seats of a priority level while it exists', async () => {
  const h = await Harness.start({ platform: { ...testPlatform(), metrics: new Metrics() } });
  const levels = '/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations';
  const limited = { nominalConcurrencyShares: 1, limitResponse: { type: 'Reject' } };
  await h.must('POST', levels, { metadata: { name: 'tiny' }, spec: { type: 'Limited', limited } });
  await h.platform.clock.advance(100);
  expect((await h.get('/metrics')).text).toContain(
    'apiserver_flowcontrol_nominal_limit_seats{priority_level="tiny"} 1',
  );
  await h.must('DELETE', `${levels}/tiny`);
  await h.platform.clock.advance(100);
  expect((await h.get('/metrics')).text).not.toContain('tiny');
});
