import { expect, it } from 'vitest';

import { createReloadable } from '../../../src/base/reloadable.ts';
import type { Identity } from '../../../src/platform/network.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { StoreClient } from '../store-client.ts';
import { settle } from '../test-platform.ts';

const pem = (text: string): string => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`;
const requestHeader = {
  ca: pem('proxies'),
  allowedNames: ['gate'],
  usernameHeaders: ['X-Remote-User', 'X-Other-User'],
  uidHeaders: ['X-Remote-Uid'],
  groupHeaders: ['X-Remote-Group'],
  extraHeadersPrefix: ['X-Remote-Extra-'],
};
const tls = { ca: pem('users'), cert: '', key: '', clientCertificates: 'asked' } as const;
const gate: Identity = { user: 'gate', groups: ['proxies'], signedBy: ['front-proxy'] };
const headers = {
  'x-remote-user': '',
  'x-other-user': 'kim',
  'x-remote-uid': '7',
  'x-remote-group': 'crew',
  'x-remote-extra-acme.io%2fteam': 'red',
};

const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
/** Returns the user that the server authenticates, or the status code of its error. */
async function authenticatedUser(
  h: Harness,
  identity: Identity,
  given: Readonly<Record<string, string>>,
): Promise<Json> {
  const path = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
  const { status, json } = await h.call('POST', path, review, { identity, headers: given });
  return status === 201 ? (json['status'].userInfo as Json) : { status };
}

it('trusts identity headers only from an allowed proxy', async () => {
  const h = await Harness.start({ more: { tls, requestHeader } });
  const kim = {
    username: 'kim',
    uid: '7',
    groups: ['crew', 'system:authenticated'],
    extra: { 'acme.io/team': ['red'] },
  };
  expect(await authenticatedUser(h, gate, headers)).toEqual(kim);
  // A proxy's certificate does not authenticate the proxy itself.
  expect(await authenticatedUser(h, gate, {})).toEqual({ status: 401 });
  expect(await authenticatedUser(h, { ...gate, user: 'other' }, headers)).toEqual({ status: 401 });
  const user = { user: 'gate', groups: [] };
  expect(await authenticatedUser(h, user, headers)).toMatchObject({ username: 'gate' });
  const both = { ...gate, signedBy: ['ca', 'front-proxy'] };
  expect(await authenticatedUser(h, both, headers)).toEqual(kim);
  expect(await authenticatedUser(h, both, {})).toMatchObject({ username: 'gate' });
});

it('publishes CAs that are reloaded', async () => {
  const [users, proxies] = [createReloadable(tls), createReloadable(requestHeader)];
  const h = await Harness.start({ more: { tls: users.value, requestHeader: proxies.value } });
  users.publish({ ...tls, ca: pem('next') });
  proxies.publish({ ...requestHeader, ca: pem('gates') });
  await settle();
  const { json } = await h.get(
    '/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication',
  );
  expect(json['data']).toMatchObject({
    'client-ca-file': tls.ca + pem('next'),
    'requestheader-client-ca-file': requestHeader.ca + pem('gates'),
  });
});

it('publishes its CAs to extension servers and keeps those of other servers', async () => {
  const etcd = new StoreClient();
  const path = '/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication';
  const first = await Harness.start({ etcd, more: { tls } });
  expect((await first.get(path)).json['data']).toEqual({ 'client-ca-file': tls.ca });
  const second = await Harness.start({ etcd, more: { tls: { ...tls, ca: pem('more') }, requestHeader } });
  await settle();
  const { data, metadata } = (await second.get(path)).json;
  expect(data).toEqual({
    'client-ca-file': tls.ca + pem('more'),
    'requestheader-allowed-names': '["gate"]',
    'requestheader-client-ca-file': requestHeader.ca,
    'requestheader-extra-headers-prefix': '["X-Remote-Extra-"]',
    'requestheader-group-headers': '["X-Remote-Group"]',
    'requestheader-uid-headers': '["X-Remote-Uid"]',
    'requestheader-username-headers': '["X-Remote-User","X-Other-User"]',
  });
  const third = await Harness.start({ etcd, more: { tls } });
  await settle();
  expect((await third.get(path)).json['metadata']).toEqual(metadata);
});

it('does not add system:authenticated to an anonymous user from a proxy', async () => {
  const h = await Harness.start({ more: { tls, requestHeader } });
  expect(await authenticatedUser(h, gate, { 'x-remote-user': 'system:anonymous' })).toEqual({ status: 403 });
  const unknown = { 'x-remote-user': 'kim', 'x-remote-group': 'system:unauthenticated' };
  expect(await authenticatedUser(h, gate, unknown)).toEqual({ status: 403 });
});
