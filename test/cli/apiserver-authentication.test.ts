import { describe, expect, it } from 'vitest';

import { readOthersTokens } from '../../src/cli/apiserver-authentication.ts';
import { flagGroups, type FlagName } from '../../src/cli/apiserver-flag-table.ts';
import { FlagSet } from '../../src/cli/flag-set.ts';

function read(given: Partial<Record<FlagName, string>>): ReturnType<typeof readOthersTokens> {
  const flags = new FlagSet<FlagName>(flagGroups).values(
    new Map(Object.entries(given) as [FlagName, string][]),
    (warning) => expect.fail(warning),
  );
  return readOthersTokens(flags, ['https://own']);
}

const issuer = { 'oidc-issuer-url': 'https://issuer', 'oidc-client-id': 'cluster' } as const;

describe('the flags --oidc-…', () => {
  it.each([
    [{}, { claim: 'sub', prefix: 'https://issuer#' }],
    [{ 'oidc-username-claim': 'email' }, { claim: 'email', prefix: '' }],
    [{ 'oidc-username-prefix': '' }, { claim: 'sub', prefix: 'https://issuer#' }],
    [{ 'oidc-username-prefix': '-' }, { claim: 'sub', prefix: '' }],
    [{ 'oidc-username-prefix': 'x:' }, { claim: 'sub', prefix: 'x:' }],
  ] as const)('make a name of a claim: %j', (more, username) => {
    expect(read({ ...issuer, ...more }).openId?.issuers).toMatchObject([
      { url: 'https://issuer', audiences: ['cluster'], algorithms: ['RS256'], username },
    ]);
  });

  it('ask for what must be there', () => {
    const flags = { ...issuer, 'oidc-required-claim': 'tier=paid,hd=a=b' } as const;
    expect(read(flags).openId?.issuers[0]?.requiredClaims).toEqual({ tier: 'paid', hd: 'a=b' });
  });

  it.each([
    [{ 'oidc-client-id': 'cluster' }, 'go together'],
    [{ ...issuer, 'oidc-issuer-url': 'http://issuer' }, 'https'],
    [{ ...issuer, 'oidc-signing-algs': 'HS256' }, 'HS256'],
    [{ ...issuer, 'authentication-config': 'file' }, 'together'],
  ])('are refused: %j', (flags, why) => {
    expect(() => read(flags)).toThrow(why);
  });
});

it('takes no issuer for granted', () => {
  expect(read({})).toEqual({ anonymousAuth: true });
});
