import { generateKeyPairSync } from 'node:crypto';
import { SignJWT } from 'jose';
import { describe, expect, it } from 'vitest';

import { readAuthenticationConfiguration } from '../../../src/apiserver/authentication/openid/configuration.ts';
import { createReloadable } from '../../../src/base/reloadable.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import { verifyToken } from '../../../src/platform/os/crypto/token-verifier.ts';
import { Harness, WatchClient } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const url = 'https://issuer.example/realm';

/** A fake OIDC issuer that publishes and rotates its keys. */
class Issuer {
  readonly requestedPaths: string[] = [];
  isUp = true;
  /** Replaces the responses for some paths. */
  routes = {};
  #id = 0;
  #pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });

  readonly platform = testPlatform(1, async (_address, { path, headers }: HttpRequest) => {
    if (!this.isUp) throw new NetworkError('ECONNREFUSED', 'connection refused');
    this.requestedPaths.push(path);
    if (path in this.routes) return this.routes[path](headers);
    const key = { ...this.#pair.publicKey.export({ format: 'jwk' }), kid: `key-${this.#id}`, use: 'sig' };
    const document = path.endsWith('/keys') ? { keys: [key] } : { issuer: url, jwks_uri: `${url}/keys` };
    return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(document)) };
  });

  rotate(): void {
    this.#id++;
    this.#pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  }

  token(claims: Json = {}): Promise<string> {
    const now = this.platform.clock.wallMillis() / 1000;
    const defaults = { iss: url, aud: 'cluster', sub: 'ann', exp: now + 3600 };
    const header = { alg: 'ES256', kid: `key-${this.#id}` };
    return new SignJWT({ ...defaults, ...claims }).setProtectedHeader(header).sign(this.#pair.privateKey);
  }
}

async function withConfiguration(jwt: Json, anonymous?: Json): Promise<{ issuer: Issuer; h: Harness }> {
  const issuer = new Issuer();
  const file = {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'AuthenticationConfiguration',
    jwt: [{ issuer: { url, audiences: ['cluster'] }, ...jwt }],
    anonymous,
  };
  const { issuers, ...rest } = readAuthenticationConfiguration(file, []);
  const more = { openId: { issuers, verify: verifyToken }, ...rest };
  return { issuer, h: await Harness.start({ platform: issuer.platform, more }) };
}

async function review(h: Harness, token: string): Promise<Json> {
  const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenReview', spec: { token } };
  return (await h.must('POST', '/apis/authentication.k8s.io/v1/tokenreviews', body))['status'] as Json;
}

const bySubject = { username: { claim: 'sub', prefix: 'x:' }, groups: { claim: 'roles', prefix: 'r:' } };

describe('OIDC tokens', () => {
  it('map their claims to a user', async () => {
    const { issuer, h } = await withConfiguration({ claimMappings: bySubject });
    const token = await issuer.token({ roles: ['dev', 'ops'] });
    expect((await review(h, token))['user']).toEqual({
      username: 'x:ann',
      groups: ['r:dev', 'r:ops', 'system:authenticated'],
    });
    const identity = { identity: null, headers: { authorization: `Bearer ${token}` } };
    const response = await h.call('GET', '/api/v1/nodes', undefined, identity);
    expect(response.json['message']).toContain('User "x:ann" cannot list');
    expect(issuer.requestedPaths).toEqual(['/realm/.well-known/openid-configuration', '/realm/keys']);
  });

  it('follow a reloaded configuration, also while the issuer is down', async () => {
    const issuer = new Issuer();
    const withPrefixes = (...prefixes: string[]) => {
      const jwt = prefixes.map((prefix) => ({
        issuer: { url, audiences: ['cluster'] },
        claimMappings: { username: { claim: 'sub', prefix } },
      }));
      const file = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration', jwt };
      return { issuers: readAuthenticationConfiguration(file, []).issuers, verify: verifyToken };
    };
    const { value: openId, publish } = createReloadable(withPrefixes());
    const h = await Harness.start({ platform: issuer.platform, more: { openId } });
    const user = async () => (await review(h, await issuer.token()))['user']?.username;
    publish(withPrefixes('a:'));
    expect(await user()).toBe('a:ann');
    issuer.isUp = false;
    publish(withPrefixes('b:'));
    expect(await user()).toBe('b:ann');
    publish(withPrefixes());
    expect(await user()).toBeUndefined();
  });

  it('are accepted after a key rotation and while the issuer is down', async () => {
    const { issuer, h } = await withConfiguration({ claimMappings: bySubject });
    expect((await review(h, await issuer.token()))['authenticated']).toBe(true);
    issuer.rotate();
    await issuer.platform.clock.advance(2_000);
    expect((await review(h, await issuer.token({ sub: 'bob' })))['authenticated']).toBe(true);
    issuer.isUp = false;
    expect((await review(h, await issuer.token({ sub: 'cid' })))['authenticated']).toBe(true);
    // Keys are refetched at a limited rate, not once for every token with an unknown key.
    issuer.isUp = true;
    issuer.rotate();
    const [before, forged] = [issuer.requestedPaths.length, await issuer.token()];
    issuer.rotate();
    await issuer.platform.clock.advance(2_000);
    for (let i = 0; i < 5; i++)
      expect((await review(h, forged))['error']).toContain('failed to verify signature');
    expect(issuer.requestedPaths.length - before).toBe(2);
  });

  it.each([
    [{ aud: 'other' }, 'oidc: verify token: oidc: expected audience in ["cluster"] got ["other"]'],
    [{ exp: 1 }, 'oidc: verify token: oidc: token is expired'],
    [{ sub: 7 }, 'oidc: parse username claims "sub": not a string'],
    [{ tier: 'free' }, 'oidc: required claim tier value does not match. Got = free, want = paid'],
    [{ tier: undefined }, 'oidc: required claim tier not present in ID token'],
    [{ iss: 'https://other.example' }, 'invalid bearer token'],
  ])('are rejected with %j', async (claims, error) => {
    const claimValidationRules = [{ claim: 'tier', requiredValue: 'paid' }];
    const { issuer, h } = await withConfiguration({ claimMappings: bySubject, claimValidationRules });
    expect(await review(h, await issuer.token({ tier: 'paid', ...claims }))).toEqual({ user: {}, error });
  });

  it('are mapped and validated by CEL expressions', async () => {
    const { issuer, h } = await withConfiguration({
      claimMappings: {
        username: { expression: 'claims.email_verified ? claims.email : "nobody"' },
        groups: { expression: 'claims.roles.split(",")' },
        uid: { claim: 'sub' },
        extra: [{ key: 'example.com/tenant', valueExpression: 'claims.tenant' }],
      },
      claimValidationRules: [{ expression: 'claims.exp - claims.iat <= 7200', message: 'too long' }],
      userValidationRules: [{ expression: "!user.username.startsWith('system:')", message: 'reserved' }],
    });
    const iat = issuer.platform.clock.wallMillis() / 1000;
    const claims = { email: 'a@b.c', email_verified: true, roles: 'dev,,ops', tenant: 't1', iat };
    expect((await review(h, await issuer.token(claims)))['user']).toEqual({
      username: 'a@b.c',
      uid: 'ann',
      groups: ['dev', 'ops', 'system:authenticated'],
      extra: { 'example.com/tenant': ['t1'] },
    });
    const { error } = await review(h, await issuer.token({ ...claims, email: 'system:admin' }));
    expect(error).toContain("'!user.username.startsWith('system:')' failed: reserved");
  });
});

describe('an AuthenticationConfiguration', () => {
  it('can limit anonymous access to some paths', async () => {
    const anonymous = { enabled: true, conditions: [{ path: '/livez' }] };
    const { h } = await withConfiguration({ claimMappings: bySubject }, anonymous);
    const anonymousClient = { identity: null };
    expect((await h.call('GET', '/livez?verbose', undefined, anonymousClient)).status).toBe(200);
    expect((await h.call('GET', '/readyz', undefined, anonymousClient)).status).toBe(401);
  });

  it('reports every invalid field', () => {
    const file = {
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'AuthenticationConfiguration',
      jwt: [
        {
          issuer: { url: 'http://x', audiences: [] },
          claimMappings: { username: { claim: 'sub' }, groups: { expression: 'claim.roles' } },
        },
      ],
    };
    expect(() => readAuthenticationConfiguration(file, [])).toThrow(
      /jwt\[0\]\.issuer\.url.*must be https.*audiences: Required.*username\.prefix: Required.*groups\.expression: .*undeclared reference/s,
    );
    expect(() => readAuthenticationConfiguration({ kind: 'Other' }, [])).toThrow(
      'AuthenticationConfiguration',
    );
  });
});

it('rejects a token whose username expression returns ""', async () => {
  const username = { expression: 'claims.sub == "bob" ? claims.sub : ""' };
  const { issuer, h } = await withConfiguration({ claimMappings: { username } });
  expect(await review(h, await issuer.token())).toEqual({
    user: {},
    error: 'oidc: empty username via CEL expression is not allowed',
  });
});

it.each(['claims.email', 'claims.?email.orValue("")'])(
  'requires email_verified to be checked if the username is %s',
  async (expression) => {
    const claimMappings = { username: { expression } };
    await expect(withConfiguration({ claimMappings })).rejects.toThrow('claims.email_verified must be used');
    const claimValidationRules = [{ expression: 'claims.?email_verified.orValue(true) == true' }];
    await expect(withConfiguration({ claimMappings, claimValidationRules })).resolves.toBeDefined();
  },
);

describe('an OIDC issuer', () => {
  const respond = (text) => ({ status: 200, headers: {}, body: new TextEncoder().encode(text) });
  const redirect = (location) => () => ({ status: 301, headers: { location }, body: new Uint8Array() });

  it.each([
    ['hangs', () => new Promise(() => {})],
    ['returns no key set', () => respond('{"error":"maintenance"}')],
  ])('that %s does not affect valid tokens, and can revoke its key afterwards', async (_, route) => {
    const { issuer, h } = await withConfiguration({ claimMappings: bySubject });
    const token = await issuer.token({ exp: 2 ** 32 });
    const isAcceptedAfter = async (millis) => {
      await settle();
      await issuer.platform.clock.advance(millis);
      return (await review(h, token))['authenticated'] === true;
    };
    expect(await isAcceptedAfter(0)).toBe(true);
    issuer.routes = { '/realm/keys': route };
    expect([await isAcceptedAfter(3_601_000), await isAcceptedAfter(20_000)]).toEqual([true, true]);
    issuer.routes = {};
    issuer.rotate();
    await isAcceptedAfter(20_000);
    expect(await isAcceptedAfter(20_000)).toBe(false);
  });

  it.each([
    ['../moved/keys', true],
    ['https://cdn.example/keys', true],
    ['http://cdn.example/keys', false],
    ['/realm/keys', false],
  ])('may redirect its keys to %s: %s', async (location, isAccepted) => {
    const { issuer, h } = await withConfiguration({ claimMappings: bySubject });
    issuer.routes = { '/realm/keys': redirect(location) };
    expect((await review(h, await issuer.token()))['authenticated'] === true).toBe(isAccepted);
  });

  it('may serve the groups as a distributed claim, which is verified', async () => {
    const { issuer, h } = await withConfiguration({ claimMappings: bySubject });
    const token = await issuer.token({
      _claim_names: { roles: 'a' },
      _claim_sources: { a: { endpoint: `${url}/roles`, access_token: 'secret' } },
    });
    const sent = [];
    const reviewWith = (claim) => {
      issuer.routes = {
        '/realm/roles': ({ authorization }) => (
          sent.push(authorization),
          redirect('https://cdn.example/roles')()
        ),
        '/roles': async ({ authorization }) => (sent.push(authorization), respond(await claim)),
      };
      return review(h, token);
    };
    const roles = ['dev'];
    for (const invalid of [
      new Issuer().token({ roles }),
      issuer.token({ roles, aud: 'other' }),
      issuer.token(),
    ])
      expect((await reviewWith(invalid))['error']).toContain('could not expand distributed claims');
    expect((await reviewWith(issuer.token({ roles })))['user'].groups).toEqual([
      'r:dev',
      'system:authenticated',
    ]);
    expect(sent.slice(0, 2)).toEqual(['Bearer secret', undefined]);
  });
});

it('keeps the watch of an ID token that expires', async () => {
  const { issuer, h } = await withConfiguration({
    claimMappings: { ...bySubject, groups: { claim: 'roles', prefix: '' } },
  });
  const exp = issuer.platform.clock.wallMillis() / 1000 + 5;
  const token = await issuer.token({ exp, roles: ['system:masters'] });
  const options = { identity: null, headers: { authorization: `Bearer ${token}` } };
  const watch = new WatchClient((await h.respond('GET', '/api/v1/nodes?watch=1', undefined, options)).body);
  await issuer.platform.clock.advance(20_000);
  expect((await h.call('GET', '/api/v1/nodes', undefined, options)).status).toBe(401);
  expect(watch.ended).toBe(false);
});
