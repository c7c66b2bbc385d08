import { expect, it } from 'vitest';

import { targetOf } from '../../../src/apiserver/admission/dynamic/webhook-call.ts';

const context = { objects: { find: async () => ({ spec: { clusterIP: '10.96.0.9' } }) } };

it.each([
  [{ url: 'https://127.0.0.1:9443//validate' }, '/validate'],
  [{ url: 'https://hook.example/a/./b/../c/' }, '/a/c'],
  [{ url: 'https://hook.example' }, '/'],
  [{ service: { namespace: 'a', name: 'b', path: '/convert/' } }, '/convert'],
  [{ service: { namespace: 'a', name: 'b' } }, '/'],
])('calls the webhook %j at %s, as kube-apiserver does', async (config, path) => {
  expect(await targetOf(context, config)).toMatchObject({ value: { path } });
});
