import { isDeepStrictEqual } from 'node:util';

import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import type { AuthenticationConfiguration } from '../../../apiserver/authentication/openid/configuration.ts';
import { deriveReloadable, latestOf } from '../../../base/reloadable.ts';
import { verifyToken } from '../../../platform/os/crypto/token-verifier.ts';
import { UserError } from '../../../base/user-error.ts';
import { loadReloadable } from '../../../platform/os/disk/reloaded-files.ts';
import { durationMillis, listValue } from '../flag-set.ts';
import { readWebhook } from '../webhook-config.ts';
import { usageError } from '../../../host/options.ts';
import type { Flag } from '../flag.ts';
import { flagGroups, type ApiServerFlags, type FlagName } from './flag-table.ts';
import type { OpenIdIssuer } from '../../../apiserver/authentication/openid/issuer.ts';
import { readAuthenticationFile } from '../../../host/files/policy-files.ts';
import { flagFile, readCa } from '../../../host/pki/tls-files.ts';

const algorithms = /^(RS|ES|PS)(256|384|512)$/;
const oidcFlags = flagGroups
  .flatMap(({ flags }): readonly Flag<FlagName>[] => flags)
  .filter(({ name }) => name.startsWith('oidc-'));

/**
 * Reads the options for external token authenticators (OpenID Connect and the token webhook) and for
 * anonymous requests. `serviceAccountIssuers` are the issuers of this server's own tokens.
 *
 * @throws UserError
 */
export function readAuthentication(
  flags: ApiServerFlags,
  serviceAccountIssuers: readonly string[],
): Pick<ApiServerOptions, 'openId' | 'tokenWebhook'> & Required<Pick<ApiServerOptions, 'anonymousAuth'>> {
  const isAnonymousAllowedByFlag = flags['anonymous-auth'] !== false;
  const path = String(flags['authentication-config'] ?? '');
  const configuration = loadReloadable<AuthenticationConfiguration>([path], (previous) => {
    const next = readConfiguration(flags, serviceAccountIssuers);
    if (previous !== undefined && !isDeepStrictEqual(next.anonymousAuth, previous.anonymousAuth))
      throw new UserError(
        `invalid --authentication-config ${path}: a change of anonymous requires a restart`,
      );
    return next;
  });
  const { issuers, anonymousAuth = isAnonymousAllowedByFlag } = configuration;
  const openId = deriveReloadable([configuration], () => ({
    issuers: latestOf(configuration).issuers,
    verify: verifyToken,
  }));
  if (!isAnonymousAllowedByFlag && anonymousAuth !== false)
    throw usageError(
      '--anonymous-auth=false conflicts with --authentication-config, which enables anonymous requests',
    );
  const webhook = flags['authentication-token-webhook-config-file']?.toString();
  return {
    anonymousAuth,
    ...((issuers.length > 0 || path !== '') && { openId }),
    ...(webhook !== undefined && {
      tokenWebhook: {
        ...readWebhook('authentication-token-webhook-config-file', webhook),
        version: flags['authentication-token-webhook-version'] === 'v1' ? 'v1' : 'v1beta1',
        ttlMillis: durationMillis(
          'authentication-token-webhook-cache-ttl',
          String(flags['authentication-token-webhook-cache-ttl']),
        ),
      },
    }),
  };
}

function readConfiguration(
  flags: ApiServerFlags,
  serviceAccountIssuers: readonly string[],
): AuthenticationConfiguration {
  const path = flags['authentication-config']?.toString();
  const explicitFlags = oidcFlags.filter((flag) => (flags[flag.name] ?? flag.default) !== flag.default);
  if (path === undefined) return { issuers: explicitFlags.length === 0 ? [] : [readOidcIssuer(flags)] };
  if (explicitFlags.length > 0)
    throw usageError('--authentication-config and the --oidc-* flags are mutually exclusive');
  return readAuthenticationFile(path, serviceAccountIssuers);
}

function readOidcIssuer(flags: ApiServerFlags): OpenIdIssuer {
  const textOf = (flag: FlagName): string => flags[flag]?.toString() ?? '';
  const [url, client] = [textOf('oidc-issuer-url'), textOf('oidc-client-id')];
  if (url === '' || client === '')
    throw usageError('--oidc-issuer-url and --oidc-client-id must be specified together');
  if (!url.startsWith('https://'))
    throw usageError(`invalid --oidc-issuer-url "${url}": expected an https URL`);
  const unknown = listValue(flags['oidc-signing-algs']).find((name) => !algorithms.test(name));
  if (unknown !== undefined)
    throw usageError(
      `invalid --oidc-signing-algs: "${unknown}" is not a supported asymmetric signing algorithm`,
    );
  const claim = textOf('oidc-username-claim');
  // The default prefix keeps user names of different issuers distinct. Email addresses are globally unique
  // already.
  const prefix = textOf('oidc-username-prefix') || (claim === 'email' ? '-' : `${url}#`);
  const groups = textOf('oidc-groups-claim');
  const required = listValue(flags['oidc-required-claim']).map(parseRequiredClaim);
  const requiredClaims = Object.fromEntries(required);
  const [repeated] = required.find(([name, value]) => requiredClaims[name] !== value) ?? [];
  if (repeated !== undefined)
    throw usageError(`invalid --oidc-required-claim: "${repeated}" has two values: remove one of them`);
  return {
    url,
    ca: readCa(flagFile(flags, 'oidc-ca-file')),
    audiences: [client],
    algorithms: listValue(flags['oidc-signing-algs']),
    username: { claim, prefix: prefix === '-' ? '' : prefix },
    ...(groups !== '' && { groups: { claim: groups, prefix: textOf('oidc-groups-prefix') } }),
    requiredClaims,
    extra: [],
    claimRules: [],
    userRules: [],
  };
}

function parseRequiredClaim(text: string): readonly [string, string] {
  const [, claim, value] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  if (claim === undefined) throw usageError(`invalid --oidc-required-claim "${text}": expected KEY=VALUE`);
  return [claim, value!];
}
