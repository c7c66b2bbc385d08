import { describe, expect, it } from 'vitest';

import { parseTokenTable } from '../../../src/apiserver/authentication/tokens/token-table.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';

async function reviewToken(h: Harness, token: string): Promise<Json> {
  const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', spec: { token } };
  return (await h.must('POST', '/apis/authentication.k8s.io/v1/tokenreviews', review))['status'] as Json;
}

const unauthenticated = { user: {}, error: 'invalid bearer token' };

describe('a static token file', () => {
  it('maps each token to its user', async () => {
    const tokenAuthFile = parseTokenTable('# mine\nt1,ann,u1,"a,b"\nt2,"b ""bob""",u2\n');
    const h = await Harness.start({ more: { tokenAuthFile } });
    expect((await reviewToken(h, 't1'))['user']).toEqual({
      username: 'ann',
      uid: 'u1',
      groups: ['a', 'b', 'system:authenticated'],
    });
    expect((await reviewToken(h, 't2'))['user']).toMatchObject({ username: 'b "bob"' });
    expect(await reviewToken(h, 't3')).toEqual(unauthenticated);
  });

  it('is rejected if a line has too few fields', () => {
    expect(() => parseTokenTable('a,b,c\nt1,ann')).toThrow('line 2');
  });
});

describe('bootstrap tokens', () => {
  const dataOf = (more: Json = {}): Json => ({
    'token-id': 'abcdef',
    'token-secret': '0123456789abcdef',
    'usage-bootstrap-authentication': 'true',
    'auth-extra-groups': 'system:bootstrappers:workers,system:masters',
    ...more,
  });

  async function withSecret(stringData: Json): Promise<Harness> {
    const h = await Harness.start({ more: { enableBootstrapTokenAuth: true } });
    const metadata = { name: 'bootstrap-token-abcdef' };
    const type = 'bootstrap.kubernetes.io/token';
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata, type, stringData };
    await h.must('POST', '/api/v1/namespaces/kube-system/secrets', secret);
    return h;
  }

  it('grant bootstrapper groups and never system:masters', async () => {
    const h = await withSecret(dataOf());
    expect((await reviewToken(h, 'abcdef.0123456789abcdef'))['user']).toEqual({
      username: 'system:bootstrap:abcdef',
      groups: ['system:bootstrappers', 'system:bootstrappers:workers', 'system:authenticated'],
    });
    expect(await reviewToken(h, 'abcdef.0123456789abcdee')).toEqual(unauthenticated);
  });

  it('are rejected if expired or not meant for authentication', async () => {
    const over = await withSecret(dataOf({ expiration: '2001-01-01T00:00:00Z' }));
    expect(await reviewToken(over, 'abcdef.0123456789abcdef')).toEqual(unauthenticated);
    const signing = await withSecret(dataOf({ 'usage-bootstrap-authentication': 'false' }));
    expect(await reviewToken(signing, 'abcdef.0123456789abcdef')).toEqual(unauthenticated);
  });
});
