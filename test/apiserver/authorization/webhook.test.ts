import { expect, it } from 'vitest';

import type { AuthorizationWebhook } from '../../../src/apiserver/authorization/webhook-authorizer.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import { configMaps, Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { testPlatform } from '../test-platform.ts';

it('calls the webhook, caches its decisions and has no opinion when it is down', async () => {
  const reviews: Json[] = [];
  let status: Json | undefined = { allowed: true };
  const platform = testPlatform(1, async (_address, request: HttpRequest) => {
    reviews.push(JSON.parse(new TextDecoder().decode(request.body)) as Json);
    if (status === undefined) throw new NetworkError('ECONNREFUSED', 'connection refused');
    const body = new TextEncoder().encode(JSON.stringify({ status }));
    return { status: 200, headers: {}, body };
  });
  const authorizationWebhook: AuthorizationWebhook = {
    url: 'https://webhook:8443/authorize',
    connection: async () => ({ tls: { ca: '', serverName: '' }, headers: {} }),
    version: 'v1',
    authorizedTtlMillis: 60_000,
    unauthorizedTtlMillis: 1_000,
  };
  const more = { authorizationMode: ['RBAC', 'Webhook'], authorizationWebhook } as const;
  const h = await Harness.start({ platform, more });
  const list = () => h.call('GET', configMaps, undefined, { identity: { user: 'u', groups: ['g'] } });
  for (let i = 0; i < 3; i++) expect((await list()).status).toBe(200);
  expect(reviews.map(({ spec }) => spec as Json)).toEqual([
    {
      resourceAttributes: { namespace: 'default', verb: 'list', version: 'v1', resource: 'configmaps' },
      user: 'u',
      groups: ['g', 'system:authenticated'],
      extra: {},
    },
  ]);
  await platform.clock.advance(61_000);
  status = { allowed: false, denied: true, reason: 'not today' };
  expect((await list()).json['message']).toContain('in the namespace "default": not today');
  await platform.clock.advance(2_000);
  status = { allowed: true, denied: true };
  expect((await list()).status).toBe(403);
  await platform.clock.advance(2_000);
  status = undefined;
  expect((await list()).status).toBe(403);
});
