import { expect, it } from 'vitest';

import { noMember } from '../../../src/etcd/client/client.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { StoreClient } from '../store-client.ts';
import { testPlatform } from '../test-platform.ts';

const path = '/api/v1/componentstatuses';
const warning = '299 - "v1 ComponentStatus is deprecated in v1.19+"';
const refused = 'connect ECONNREFUSED';

/** The scheduler responds with `status`, and the controller manager is not running. */
function start(status = 200, etcd = new StoreClient()): Promise<Harness> {
  const platform = testPlatform(1, async ({ port }) => {
    if (port !== 10_259) throw new NetworkError('ECONNREFUSED', refused);
    return { status, headers: {}, body: new TextEncoder().encode('ok') };
  });
  return Harness.start({ platform, etcd });
}

const healthy = (status: string, more: Json) => [{ type: 'Healthy', status, ...more }];
const away = { message: `Get "https://127.0.0.1:10257/healthz": ${refused}` };

it('probes the control plane components', async () => {
  const h = await start();
  const { json, headers } = await h.get(path);
  expect(headers['warning']).toBe(warning);
  expect(json).toEqual({
    kind: 'ComponentStatusList',
    apiVersion: 'v1',
    metadata: {},
    items: [
      { metadata: { name: 'controller-manager' }, conditions: healthy('False', away) },
      { metadata: { name: 'etcd-0' }, conditions: healthy('True', { message: 'ok' }) },
      { metadata: { name: 'scheduler' }, conditions: healthy('True', { message: 'ok' }) },
    ],
  });
  const selected = await h.get(`${path}?fieldSelector=metadata.name%3Dscheduler`);
  expect(selected.json['items']).toEqual([json['items'][2]]);
});

it('returns one component, also as a Table', async () => {
  const h = await start(500);
  expect((await h.get(`${path}/scheduler`)).json).toEqual({
    kind: 'ComponentStatus',
    apiVersion: 'v1',
    metadata: { name: 'scheduler' },
    conditions: healthy('False', { message: 'HTTP probe failed with statuscode: 500' }),
  });
  const accept = 'application/json;as=Table;v=v1;g=meta.k8s.io';
  const table = (await h.get(`${path}/etcd-0`, { accept })).json;
  expect(table['rows'][0].cells).toEqual(['etcd-0', 'Healthy', 'ok', '']);
});

it('reports an unhealthy store', async () => {
  const etcd = new StoreClient();
  const h = await start(200, etcd);
  etcd.leader = noMember;
  const { json } = await h.get(`${path}/etcd-0`);
  expect(json['conditions']).toEqual(healthy('False', { error: 'etcd has no leader' }));
});

it('rejects unknown components and unsupported verbs', async () => {
  const h = await start();
  const unknown = await h.get(`${path}/constructor`);
  expect(unknown).toMatchObject({ status: 500, json: { message: 'Component not found: constructor' } });
  expect(unknown.headers['warning']).toBe(warning);
  expect(await h.get(`${path}?watch=true`)).toMatchObject({
    status: 405,
    json: { message: 'watch is not supported on resources of kind "componentstatuses"' },
  });
  for (const method of ['POST', 'DELETE']) expect((await h.call(method, path, {})).status).toBe(405);
});
