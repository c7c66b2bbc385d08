import { describe, expect, it, vi } from 'vitest';

import { definitions, odd, odds, serving, version } from '../custom-resources/odd-kind.ts';
import { settle } from '../test-platform.ts';

const tenant = '/api/v1/namespaces/tenant';
const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'late' } };

describe.each([
  { parent: tenant, path: `${tenant}/configmaps`, body: configMap, rejection: 403 },
  {
    parent: `${definitions}/odds.example.com`,
    path: odds,
    body: odd({}, { metadata: { name: 'late' } }),
    rejection: 404,
  },
])('a creation that races with $parent', ({ parent, path, body, rejection }) => {
  it.each([
    ['create', 'deleted'],
    ['apply', 'deleted'],
    ['create', 'labelled'],
    ['apply', 'labelled'],
  ])('%s while it is %s', async (verb, change) => {
    const h = await serving(version({}));
    await h.must('POST', '/api/v1/namespaces', { metadata: { name: 'tenant' } });
    await settle();
    const txn = h.etcd.txn.bind(h.etcd);
    const gate = Promise.withResolvers<void>();
    let key = '';
    vi.spyOn(h.etcd, 'txn').mockImplementationOnce(async (request) => {
      key = request.compare[0].key;
      await gate.promise;
      return txn(request);
    });
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    const response =
      verb === 'create'
        ? h.call('POST', path, body)
        : h.call('PATCH', `${path}/late?fieldManager=test`, body, { headers });
    await vi.waitUntil(() => key.endsWith('/late'), { timeout: 60_000, interval: 1 });

    const changed = await (change === 'deleted'
      ? h.call('DELETE', parent)
      : h.patch(parent, { metadata: { labels: { a: 'b' } } }));
    expect(changed.status).toBe(200);
    await settle();
    gate.resolve();

    expect([(await response).status, (await h.etcd.range({ key })).count]).toEqual(
      change === 'deleted' ? [rejection, 0] : [201, 1],
    );
  });
});
