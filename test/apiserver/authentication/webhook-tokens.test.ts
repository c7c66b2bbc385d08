import { expect, it } from 'vitest';

import type { TokenWebhook } from '../../../src/apiserver/authentication/tokens/webhook-tokens.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { testPlatform } from '../test-platform.ts';

it('authenticates tokens through a webhook and caches the responses', async () => {
  const reviews: Json[] = [];
  const user = { username: 'ann', uid: '7', groups: ['dev'], extra: { k: ['v'] } };
  const platform = testPlatform(1, async (_address, { body }: HttpRequest) => {
    const review = JSON.parse(new TextDecoder().decode(body)) as Json;
    reviews.push(review);
    const { token } = review['spec'] as Json;
    const status = token === 'good' ? { authenticated: true, user } : { error: 'who is that?' };
    return { status: 201, headers: {}, body: new TextEncoder().encode(JSON.stringify({ status })) };
  });
  const tokenWebhook: TokenWebhook = {
    url: 'https://webhook/tokens',
    connection: async () => ({ tls: { ca: '', serverName: '' }, headers: {} }),
    version: 'v1beta1',
    ttlMillis: 60_000,
  };
  const h = await Harness.start({ platform, more: { tokenWebhook } });
  const reviewToken = async (token: string): Promise<Json> => {
    const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', spec: { token } };
    return (await h.must('POST', '/apis/authentication.k8s.io/v1/tokenreviews', review))['status'] as Json;
  };
  for (let i = 0; i < 3; i++) {
    expect((await reviewToken('good'))['user']).toEqual({ ...user, groups: ['dev', 'system:authenticated'] });
    expect(await reviewToken('bad')).toEqual({ user: {}, error: 'who is that?' });
    await platform.clock.advance(15_000);
  }
  expect(reviews).toHaveLength(2);
  expect(reviews[0]).toEqual({
    apiVersion: 'authentication.k8s.io/v1beta1',
    kind: 'TokenReview',
    metadata: {},
    spec: { token: 'good', audiences: ['https://kubernetes.default.svc'] },
  });
  const headers = { authorization: 'Bearer bad' };
  expect((await h.call('GET', '/api', undefined, { identity: null, headers })).status).toBe(401);
});
