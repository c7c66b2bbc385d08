import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { readAuthentication } from '../../src/cli/flags/apiserver/authentication.ts';
import { flagGroups, type FlagName } from '../../src/cli/flags/apiserver/flag-table.ts';
import { FlagSet } from '../../src/cli/flags/flag-set.ts';

function read(given: Partial<Record<FlagName, string>>): ReturnType<typeof readAuthentication> {
  const flags = new FlagSet<FlagName>(flagGroups).values(
    new Map(Object.entries(given) as [FlagName, string][]),
    (warning) => expect.fail(warning),
  );
  return readAuthentication(flags, ['https://own']);
}

const issuer = { 'oidc-issuer-url': 'https://issuer', 'oidc-client-id': 'cluster' } as const;

describe('the --oidc-* flags', () => {
  it.each([
    [{}, { claim: 'sub', prefix: 'https://issuer#' }],
    [{ 'oidc-username-claim': 'email' }, { claim: 'email', prefix: '' }],
    [{ 'oidc-username-prefix': '' }, { claim: 'sub', prefix: 'https://issuer#' }],
    [{ 'oidc-username-prefix': '-' }, { claim: 'sub', prefix: '' }],
    [{ 'oidc-username-prefix': 'x:' }, { claim: 'sub', prefix: 'x:' }],
  ] as const)('map a claim to the user name: %j', (more, username) => {
    expect(read({ ...issuer, ...more }).openId?.issuers).toMatchObject([
      { url: 'https://issuer', audiences: ['cluster'], algorithms: ['RS256'], username },
    ]);
  });

  it('parse required claims', () => {
    const flags = { ...issuer, 'oidc-required-claim': 'tier=paid,hd=a=b' } as const;
    expect(read(flags).openId?.issuers[0]?.requiredClaims).toEqual({ tier: 'paid', hd: 'a=b' });
  });

  it.each([
    [{ 'oidc-client-id': 'cluster' }, 'must be specified together'],
    [{ ...issuer, 'oidc-issuer-url': 'http://issuer' }, 'https'],
    [{ ...issuer, 'oidc-signing-algs': 'HS256' }, 'HS256'],
    [{ ...issuer, 'authentication-config': 'file' }, 'mutually exclusive'],
  ])('reject invalid settings: %j', (flags, message) => {
    expect(() => read(flags)).toThrow(message);
  });
});

it('configures no OpenID issuer by default', () => {
  expect(read({})).toEqual({ anonymousAuth: true });
});

it('rejects a file that enables anonymous requests when --anonymous-auth is false', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'authentication.yaml');
  writeFileSync(
    path,
    '{ apiVersion: apiserver.config.k8s.io/v1, kind: AuthenticationConfiguration, anonymous: { enabled: true } }',
  );
  expect(read({ 'authentication-config': path }).anonymousAuth).toBe(true);
  expect(() => read({ 'authentication-config': path, 'anonymous-auth': 'false' })).toThrow(
    '--anonymous-auth',
  );
});
