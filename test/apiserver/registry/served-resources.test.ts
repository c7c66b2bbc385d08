import { expect, it } from 'vitest';

import { withRemappedPrefix } from '../../../src/etcd/client/remapped-prefix.ts';
import { configMap, configMaps, Harness, pod, pods } from '../harness.ts';
import { StoreClient } from '../store-client.ts';
import { settle } from '../test-platform.ts';

it('rejects privileged containers in pods and templates if they are not allowed', async () => {
  const h = await Harness.start({ more: { allowPrivileged: false } });
  const spec = { containers: [{ name: 'c', image: 'i', securityContext: { privileged: true } }] };
  const rejected = await h.call('POST', pods, { metadata: { name: 'p' }, spec });
  expect(rejected.json['message']).toBe(
    'Pod "p" is invalid: spec.containers[0].securityContext.privileged: Forbidden: disallowed by cluster policy',
  );
  const template = { metadata: { labels: { a: 'b' } }, spec: { ...spec, restartPolicy: 'Never' } };
  const job = { metadata: { name: 'j' }, spec: { template } };
  const { details } = (await h.call('POST', '/apis/batch/v1/namespaces/default/jobs', job)).json;
  expect(details.causes[0].field).toBe('spec.template.spec.containers[0].securityContext.privileged');
  await h.must('POST', pods, pod('plain'));
});

it('does not serve disabled group versions', async () => {
  const h = await Harness.start({ more: { disabledGroupVersions: new Set(['batch/v1']) } });
  expect((await h.get('/apis/batch/v1')).status).toBe(404);
  expect((await h.get('/apis/batch/v1/jobs')).text).toBe('404 page not found\n');
  expect((await h.get('/readyz')).text).toBe('ok');
});

it('stores its keys under a configured prefix', async () => {
  const store = new StoreClient();
  const h = await Harness.start({ more: { etcd: withRemappedPrefix(store, '/registry', '/lab/east') } });
  const watch = await h.watch(`${configMaps}?watch=true`);
  await h.must('POST', configMaps, configMap('a', { size: '1' }));
  await h.patch(`${configMaps}/a`, { data: { size: '2' } });
  await h.must('DELETE', `${configMaps}/a`);
  await settle();
  expect(watch.events.map(({ type }) => type)).toEqual(['ADDED', 'MODIFIED', 'DELETED']);
  expect((await h.must('GET', '/api/v1/namespaces?limit=2'))['items']).toHaveLength(2);
  const { kvs } = await store.range({ key: '\0', rangeEnd: '\0' });
  expect(kvs.length).toBeGreaterThan(50);
  expect(kvs.filter(({ key }) => key.startsWith('/registry'))).toEqual([]);
});
