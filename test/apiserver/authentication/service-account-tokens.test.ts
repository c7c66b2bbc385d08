import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';

import { simulatedKeyRing } from '../../../sim/engine/core/simulated-key-ring.ts';
import { openKeyRing } from '../../../src/platform/os/crypto/key-ring.ts';
import { Harness, pod, pods } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const accounts = '/api/v1/namespaces/default/serviceaccounts';
const reviews = '/apis/authentication.k8s.io/v1';

async function withAccount(): Promise<{ h: Harness; account: Json }> {
  const h = await Harness.start();
  const account = await h.must('POST', accounts, {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { name: 'bot' },
  });
  return { h, account };
}

async function tokenFor(h: Harness, spec: Json = {}): Promise<Json> {
  return h.must('POST', `${accounts}/bot/token`, {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    spec,
  });
}

async function authenticatedUser(h: Harness, token: string): Promise<Json> {
  const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
  const headers = { authorization: `Bearer ${token}` };
  const { json } = await h.call('POST', `${reviews}/selfsubjectreviews`, review, { headers, identity: null });
  return (json['status'] as Json)['userInfo'] ?? json;
}

describe('service account tokens', () => {
  it('authenticate as the account for one hour', async () => {
    const { h, account } = await withAccount();
    const request = await tokenFor(h);
    expect(request).toMatchObject({
      metadata: { name: 'bot', namespace: 'default' },
      spec: { audiences: ['https://kubernetes.default.svc'], expirationSeconds: 3600, boundObjectRef: null },
    });
    expect(Date.parse(request['status'].expirationTimestamp) - h.platform.clock.wallMillis()).toBe(3_600_000);
    const token = request['status'].token as string;
    expect(await authenticatedUser(h, token)).toEqual({
      username: 'system:serviceaccount:default:bot',
      uid: account['metadata'].uid,
      groups: ['system:serviceaccounts', 'system:serviceaccounts:default', 'system:authenticated'],
      extra: { 'authentication.kubernetes.io/credential-id': [expect.stringMatching(/^JTI=[0-9a-f-]{36}$/)] },
    });
    await h.platform.clock.advance(3_700_000);
    expect(await authenticatedUser(h, token)).toMatchObject({ code: 401, reason: 'Unauthorized' });
  });

  it('become invalid when their bound pod is deleted', async () => {
    const { h } = await withAccount();
    const created = await h.must(
      'POST',
      pods,
      pod('p', { spec: { serviceAccountName: 'bot', nodeName: 'n' } }),
    );
    const boundObjectRef = { kind: 'Pod', name: 'p', uid: created['metadata'].uid };
    const { status, spec } = await tokenFor(h, { boundObjectRef, expirationSeconds: 3607 });
    expect(spec.expirationSeconds).toBe(3607);
    const claims = await simulatedKeyRing.verify(status.token as string);
    const year = 365 * 24 * 3600;
    expect(
      Number(claims?.['exp']) - Number(claims?.['iat']),
      'extended for clients that never reload it',
    ).toBe(year);
    expect((await authenticatedUser(h, status.token as string))['extra']).toMatchObject({
      'authentication.kubernetes.io/pod-name': ['p'],
      'authentication.kubernetes.io/pod-uid': [created['metadata'].uid],
    });
    await h.must('DELETE', `${pods}/p?gracePeriodSeconds=0`);
    await settle();
    await h.platform.clock.advance(11_000);
    expect(await authenticatedUser(h, status.token as string)).toMatchObject({ code: 401 });
  });

  it('pass a TokenReview only for their audiences', async () => {
    const { h } = await withAccount();
    const { status } = await tokenFor(h, { audiences: ['x', 'y'] });
    const review = async (audiences: readonly string[]): Promise<Json> => {
      const object = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview' };
      const spec = { token: status.token as string, audiences };
      return (await h.must('POST', `${reviews}/tokenreviews`, { ...object, spec }))['status'] as Json;
    };
    expect(await review(['y', 'z'])).toMatchObject({ authenticated: true, audiences: ['y'] });
    expect(await review([])).toEqual({
      user: {},
      error:
        'token audiences ["x" "y"] is invalid for the target audiences ["https://kubernetes.default.svc"]',
    });
  });

  it('are rejected without a valid signature', async () => {
    const { h } = await withAccount();
    const { status } = await tokenFor(h);
    const forged = `${String(status.token).slice(0, -1)}x`;
    expect(await authenticatedUser(h, forged)).toMatchObject({ code: 401 });
    expect(await authenticatedUser(h, 'nope')).toMatchObject({ code: 401 });
  });
});

describe('keys', () => {
  const pemOf = (type: 'rsa' | 'ec') => {
    const { privateKey, publicKey } =
      type === 'rsa'
        ? generateKeyPairSync('rsa', { modulusLength: 2048 })
        : generateKeyPairSync('ec', { namedCurve: 'P-256' });
    return [
      privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
      publicKey.export({ type: 'spki', format: 'pem' }) as string,
    ] as const;
  };

  it('sign with one key and verify with all', async () => {
    const [rsa, rsaPublic] = pemOf('rsa');
    const [ec, ecPublic] = pemOf('ec');
    const [old, now] = [await openKeyRing([], ec), await openKeyRing([`${rsaPublic}${ecPublic}`], rsa)];
    expect(now.publicKeys.map(({ alg, kty }) => [alg, kty])).toEqual([
      ['RS256', 'RSA'],
      ['ES256', 'EC'],
    ]);
    for (const ring of [old, now]) expect(await now.verify(await ring.sign({ a: 1 }))).toEqual({ a: 1 });
    expect(await old.verify(await now.sign({}))).toBeUndefined();
    expect(JSON.stringify(now.publicKeys)).not.toContain('"d"');
  });
});

it('does not accept a token for another audience after a TokenReview has cached it', async () => {
  const { h } = await withAccount();
  const audiences = [''];
  const token = (await tokenFor(h, { audiences }))['status'].token as string;
  const { status } = await h.must('POST', `${reviews}/tokenreviews`, { spec: { token, audiences } });
  expect(status.authenticated).toBe(true);
  expect(await authenticatedUser(h, token)).toMatchObject({ code: 401 });
});

it('issues no token if the requested account UID does not match', async () => {
  const { h, account } = await withAccount();
  const status = async (uid: unknown) =>
    (await h.call('POST', `${accounts}/bot/token`, { metadata: { uid }, spec: {} })).status;
  expect([await status(account['metadata'].uid), await status('9')]).toEqual([201, 409]);
});
