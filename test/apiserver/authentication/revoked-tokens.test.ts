import { expect, it } from 'vitest';

import { NetworkError } from '../../../src/platform/errors.ts';
import { tokenCheckMillis } from '../../../src/platform/token-gate.ts';
import { Harness, pod, pods, WatchClient } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const namespace = '/api/v1/namespaces/default';
const account = `${namespace}/serviceaccounts/bot`;
const systemSecrets = '/api/v1/namespaces/kube-system/secrets';
const more = { authorizationMode: ['AlwaysAllow'], enableBootstrapTokenAuth: true };

async function issue(h: Harness, boundObjectRef?: object): Promise<string> {
  await h.must('POST', `${namespace}/serviceaccounts`, { metadata: { name: 'bot' } });
  return (await h.must('POST', `${account}/token`, { spec: { boundObjectRef } })).status.token;
}

async function bind(h: Harness, kind: string, path: string, object: object): Promise<string> {
  const { name, uid } = (await h.must('POST', path, object)).metadata;
  return issue(h, { kind, name, uid });
}

async function issueBootstrapToken(h: Harness): Promise<string> {
  const [id, secret] = ['abcdef', '0123456789abcdef'];
  await h.must('POST', systemSecrets, {
    metadata: { name: `bootstrap-token-${id}` },
    type: 'bootstrap.kubernetes.io/token',
    stringData: { 'token-id': id, 'token-secret': secret, 'usage-bootstrap-authentication': 'true' },
  });
  return `${id}.${secret}`;
}

const bearer = (token: string) => ({ identity: null, headers: { authorization: `Bearer ${token}` } });

async function watch(h: Harness, token: string): Promise<WatchClient> {
  const { status, body } = await h.respond(
    'GET',
    `${namespace}/configmaps?watch=1`,
    undefined,
    bearer(token),
  );
  expect(status).toBe(200);
  return new WatchClient(body);
}

async function advance(h: Harness, millis: number): Promise<void> {
  await h.platform.clock.advance(millis);
  await settle();
}

const named = { metadata: { name: 'a' } };
const botPod = pod('a', { spec: { serviceAccountName: 'bot' } });

it.each([
  [account, (h) => issue(h)],
  [`${pods}/a`, (h) => bind(h, 'Pod', pods, botPod)],
  [`${namespace}/secrets/a`, (h) => bind(h, 'Secret', `${namespace}/secrets`, named)],
  ['/api/v1/nodes/a', (h) => bind(h, 'Node', '/api/v1/nodes', named)],
  [`${systemSecrets}/bootstrap-token-abcdef`, issueBootstrapToken],
])('ends the watches of a token, and rejects it at once, when %s is deleted', async (path, tokenOf) => {
  const h = await Harness.start({ more });
  const token = await tokenOf(h);
  const watches = [await watch(h, token), await watch(h, token), await h.watch(`${pods}?watch=1`)];
  await h.patch(path, { metadata: { labels: { changed: 'yes' } } });
  await advance(h, 2 * tokenCheckMillis);
  expect(watches.map(({ ended }) => ended)).toEqual([false, false, false]);
  await h.must('DELETE', `${path}?gracePeriodSeconds=0`);
  await settle();
  expect((await h.call('GET', pods, undefined, bearer(token))).status).toBe(401);
  await advance(h, tokenCheckMillis);
  expect(watches.map(({ ended }) => ended)).toEqual([true, true, false]);
});

it('ends a watch when the webhook rejects its token, but not while the webhook is down', async () => {
  let status: object | undefined = { authenticated: true, user: { username: 'ann' } };
  const platform = testPlatform(1, async () => {
    if (status === undefined) throw new NetworkError('ECONNREFUSED', 'connection refused');
    return { status: 201, headers: {}, body: new TextEncoder().encode(JSON.stringify({ status })) };
  });
  const tokenWebhook = {
    url: 'https://webhook/tokens',
    connection: async () => ({ tls: { ca: '', serverName: '' }, headers: {} }),
    version: 'v1',
    ttlMillis: 1000,
  };
  const h = await Harness.start({ platform, more: { ...more, tokenWebhook } });
  const client = await watch(h, 'a');
  status = undefined;
  await advance(h, 20_000);
  expect(client.ended).toBe(false);
  status = { authenticated: false };
  await advance(h, tokenCheckMillis);
  expect(client.ended).toBe(true);
});
