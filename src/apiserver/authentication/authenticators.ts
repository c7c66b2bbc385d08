import { latestOf, type Reloadable } from '../../base/reloadable.ts';
import type { CredentialGate } from '../../platform/credential-gate.ts';
import type { VerifyToken } from '../../platform/credentials.ts';
import type { Platform } from '../../platform/platform.ts';
import type { CachedObjects } from '../admission/cached-objects.ts';
import { Authentication } from './authentication.ts';
import { clientCertificate } from './client-certificate.ts';
import { OpenIdTokens } from './openid/openid-tokens.ts';
import type { OpenIdIssuer } from './openid/issuer.ts';
import { requestHeader } from './request-header.ts';
import type { RequestHeaderOptions } from './request-header.ts';
import { BearerTokens } from './tokens/bearer-tokens.ts';
import { bootstrapTokens } from './tokens/bootstrap-tokens.ts';
import { originOfClaims, unverifiedClaims } from './tokens/json-web-token.ts';
import { plainTokens } from './tokens/plain-tokens.ts';
import { ServiceAccountTokens } from './tokens/service-account-tokens.ts';
import type { ServiceAccountOptions } from './tokens/service-account-tokens.ts';
import { WebhookTokens } from './tokens/webhook-tokens.ts';
import type { TokenWebhook } from './tokens/webhook-tokens.ts';
import { origin, type User } from './user.ts';

export interface AuthenticationOptions {
  readonly serviceAccounts: ServiceAccountOptions;
  /** Rejects revoked credentials. If unset, none is revoked. */
  readonly revocations?: CredentialGate | undefined;
  /** Static bearer tokens and their users. They stay valid for as long as the server runs. */
  readonly tokenAuthFile?: ReadonlyMap<string, User>;
  /**
   * Authenticating proxies that name the user in request headers. A proxy is identified by its client
   * certificate, so this has no effect when `tls` is `none` or `mutual`.
   */
  readonly requestHeader?: Reloadable<RequestHeaderOptions>;
  /** Accepts the bootstrap tokens of joining nodes. Defaults to false. */
  readonly enableBootstrapTokenAuth?: boolean;
  /** OIDC issuers whose tokens are accepted, tried in order. */
  readonly openId?: Reloadable<{ readonly issuers: readonly OpenIdIssuer[]; readonly verify: VerifyToken }>;
  /** Webhook that reviews the tokens that no other authenticator recognizes. */
  readonly tokenWebhook?: TokenWebhook;
  /**
   * Allows requests without credentials as `system:anonymous`. A set limits this to the given paths. Defaults
   * to true.
   */
  readonly anonymousAuth?: boolean | ReadonlySet<string>;
}

export interface Authenticators {
  /** Authenticates requests with all configured methods. */
  readonly authentication: Authentication;
  /** Authenticates a bearer token alone, for TokenReview. */
  readonly bearerTokens: BearerTokens;
  /** Issues and validates service account tokens. */
  readonly tokens: ServiceAccountTokens;
}

/** Builds the configured authenticators, in the order in which they are tried. */
export function createAuthenticators(
  platform: Platform,
  objects: CachedObjects,
  trust: 'mutual' | 'none',
  options: AuthenticationOptions,
): Authenticators {
  const tokens = new ServiceAccountTokens(platform, options.serviceAccounts);
  const { tokenAuthFile, enableBootstrapTokenAuth = false, openId, tokenWebhook } = options;
  const bearerTokens = new BearerTokens(
    platform,
    objects,
    [
      tokens,
      ...(tokenAuthFile === undefined
        ? []
        : [plainTokens(tokens.audiences, (token) => tokenAuthFile.get(token))]),
      ...(enableBootstrapTokenAuth ? [plainTokens(tokens.audiences, bootstrapTokens(platform.clock))] : []),
      ...(openId === undefined ? [] : [plainTokens(tokens.audiences, openIdUsers(platform, openId))]),
      ...(tokenWebhook === undefined ? [] : [new WebhookTokens(platform, tokenWebhook, tokens.audiences)]),
    ],
    tokens.keys,
    options.revocations,
  );
  const authentication = new Authentication(
    trust,
    [
      ...(options.requestHeader === undefined ? [] : [requestHeader(options.requestHeader)]),
      clientCertificate,
      bearerTokens,
    ],
    options.anonymousAuth,
  );
  return { authentication, bearerTokens, tokens };
}

/** Returns a function that authenticates a token with the issuers that are configured at that time. */
function openIdUsers(
  platform: Platform,
  openId: NonNullable<AuthenticationOptions['openId']>,
): (token: string) => Promise<User | undefined> {
  let current: readonly OpenIdTokens[] = [];
  const configure = (): void => {
    const { issuers, verify } = latestOf(openId);
    current = issuers.map((issuer) => new OpenIdTokens(platform, issuer, verify, current));
  };
  configure();
  openId.updates?.subscribe(configure);
  return async (token) => {
    for (const issued of current) {
      const user = await issued.userOf(token);
      if (user !== undefined) return { ...user, [origin]: originOfClaims(unverifiedClaims(token)) };
    }
    return undefined;
  };
}
