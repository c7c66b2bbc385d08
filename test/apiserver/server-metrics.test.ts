import { describe, expect, it } from 'vitest';

import { Harness } from './harness.ts';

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
    expect(text).toMatch(/apiserver_request_total\{code="404",.*resource="",.*\} 2/);
  });

  it('counts an unauthenticated request with an unknown method, which HTTP/2 allows', async () => {
    const h = await Harness.start();
    expect((await h.call('constructor', '/', undefined, { identity: null })).status).toBe(403);
    expect((await h.get('/metrics')).text).toMatch(/apiserver_request_total\{code="403",.*verb="other"/);
  });
});
