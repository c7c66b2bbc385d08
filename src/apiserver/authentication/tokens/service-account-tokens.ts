import { isMap, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import {
  secretTokenClaim,
  secretTokenIssuer,
  type SecretTokenClaim,
} from '../../../api/tokens/secret-token.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import type { Pod } from '../../../api/types/pod.ts';
import { decodeBase64 } from '../../../base/base64.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { KeyRing } from '../../../platform/credentials.ts';
import type { Platform } from '../../../platform/platform.ts';
import { quotedList } from '../../authorization/rbac/policy-rule.ts';
import { uuid } from '../../registry/uuid.ts';
import { origin, type User } from '../user.ts';
import { nodeUser, serviceAccountGroups, serviceAccountUser } from '../well-known-users.ts';
import { issuerOf, originOfClaims } from './json-web-token.ts';
import { InvalidToken } from './token-authenticator.ts';
import type { TokenAuthenticator, TokenHolder } from './token-authenticator.ts';
import type { TokenSources } from './token-sources.ts';

/** Corresponds to the `--service-account-*` and `--api-audiences` flags. */
export interface ServiceAccountOptions {
  readonly keys: KeyRing;
  /** The first issuer signs new tokens. Tokens from all of them are accepted. */
  readonly issuers: readonly string[];
  /** The audiences that identify this server. Defaults to the issuers. */
  readonly audiences?: readonly string[];
  /** The maximum token lifetime, or 0 for no limit. */
  readonly maxExpirationSeconds?: number;
  /** The URL of the public keys. Defaults to this server's own JWKS document. */
  readonly keysUri?: string;
  /** Extends projected tokens to one year, for clients that never reload them. Defaults to true. */
  readonly extendsExpiration?: boolean;
}

/** An object that a token is bound to. The token is invalid once the object is deleted. */
export interface Bound {
  readonly kind: 'pod' | 'secret' | 'node';
  readonly object: ApiObject;
}

/** Allows for clock skew and stale caches. */
const leewaySeconds = 60;
/** The lifetime that marks a projected token as eligible for extension. */
const mountedTokenSeconds = 3_607;
const yearSeconds = 365 * 24 * 3_600;

const core = (resource: string) => ({ group: '', version: 'v1', resource }) as const;
const resourceOf = { pod: core('pods'), secret: core('secrets'), node: core('nodes') } as const;

/**
 * Issues and validates service account tokens. They are signed by the server and valid only while their bound
 * objects exist.
 */
export class ServiceAccountTokens implements TokenAuthenticator {
  readonly audiences: readonly string[];
  readonly issuer: string;
  readonly keys: KeyRing;
  readonly #platform: Platform;
  readonly #options: ServiceAccountOptions;

  constructor(platform: Platform, options: ServiceAccountOptions) {
    this.#platform = platform;
    this.#options = options;
    this.keys = options.keys;
    this.issuer = options.issuers[0] ?? '';
    this.audiences = options.audiences ?? options.issuers;
  }

  /**
   * Issues a token. If its lifetime is extended beyond `expirationSeconds`, the `warnafter` claim records the
   * requested expiry.
   */
  async issue(
    account: ApiObject,
    request: { readonly audiences: readonly string[]; readonly expirationSeconds: number },
    bound: readonly Bound[],
  ): Promise<string> {
    const { audiences, expirationSeconds } = request;
    const isForServer = audiences.some((audience) => this.audiences.includes(audience));
    const isExtended =
      this.#options.extendsExpiration !== false &&
      expirationSeconds === mountedTokenSeconds &&
      isForServer &&
      bound.some(({ kind }) => kind === 'pod');
    const now = this.#nowSeconds();
    const refOf = ({ metadata: { name, uid } }: ApiObject): JsonMap => ({ name, uid });
    const { namespace = '', name } = account.metadata;
    return this.keys.sign({
      aud: audiences,
      exp: now + (isExtended ? yearSeconds : expirationSeconds),
      iat: now,
      iss: this.issuer,
      jti: uuid(this.#platform.random),
      'kubernetes.io': {
        namespace,
        ...Object.fromEntries(bound.map(({ kind, object }) => [kind, refOf(object)])),
        serviceaccount: refOf(account),
        ...(isExtended && { warnafter: now + expirationSeconds }),
      },
      nbf: now,
      sub: serviceAccountUser({ namespace, name }),
    });
  }

  /** Limits a requested lifetime to the configured maximum. */
  lifetimeOf(expirationSeconds: number): number {
    const { maxExpirationSeconds = 0 } = this.#options;
    return maxExpirationSeconds > 0 ? Math.min(maxExpirationSeconds, expirationSeconds) : expirationSeconds;
  }

  async authenticate(
    token: string,
    requested: readonly string[] | undefined,
    sources: TokenSources,
  ): Promise<TokenHolder | undefined> {
    const audiences = requested ?? this.audiences;
    const issuer = issuerOf(token);
    if (issuer !== secretTokenIssuer && !this.#options.issuers.includes(issuer)) return undefined;
    const claims = await this.keys.verify(token);
    if (claims === undefined) return undefined;
    // RFC 7519 §4.1.3 allows a single audience as a string.
    const own = [claims['aud'] ?? []].flat().map(textOf);
    const tokenAudiences = own.length === 0 ? this.audiences : own;
    const common = tokenAudiences.filter((audience) => audiences.includes(audience));
    if (common.length === 0) {
      const targets = quotedList(audiences);
      throw new InvalidToken(
        `token audiences ${quotedList(tokenAudiences)} is invalid for the target audiences ${targets}`,
      );
    }
    const user =
      issuer === secretTokenIssuer
        ? await this.#legacyUser(sources, claims, token)
        : await this.#userOf(sources, claims);
    return { user, audiences: common };
  }

  async #userOf(sources: TokenSources, claims: JsonMap): Promise<User> {
    const now = this.#nowSeconds();
    if (Number(claims['exp'] ?? Infinity) + leewaySeconds < now) {
      throw new InvalidToken('service account token has expired');
    }
    if (Number(claims['nbf'] ?? 0) - leewaySeconds > now) {
      throw new InvalidToken('service account token is not valid yet');
    }
    if (Number(claims['iat'] ?? 0) - leewaySeconds > now) {
      throw new InvalidToken('service account token is issued in the future');
    }
    const { namespace, serviceaccount, pod, secret, node } = mapOf(claims['kubernetes.io']);
    const account = await this.#account(sources, textOf(namespace), mapOf(serviceaccount));
    let nodeName = textOf(mapOf(node)['name']);
    for (const [kind, ref] of Object.entries({ secret, pod, ...(!isMap(pod) && { node }) })) {
      if (!isMap(ref)) continue;
      const object = await this.#checkBoundObject(sources, kind as Bound['kind'], textOf(namespace), ref);
      // A token lacks the claim if the pod's Node did not exist when it was issued.
      if (kind === 'pod') nodeName ||= (object as Pod).spec.nodeName ?? '';
    }
    const extra = Object.entries({ pod, node }).flatMap(([kind, ref]) =>
      Object.entries(mapOf(ref)).map(
        ([key, value]) => [`${extraPrefix}${kind}-${key}`, [textOf(value)]] as const,
      ),
    );
    const { jti } = claims;
    return {
      ...userOfAccount(account),
      [origin]: { ...originOfClaims(claims), ...(nodeName !== '' && { holder: nodeUser(nodeName) }) },
      extra: {
        ...Object.fromEntries(extra),
        ...(typeof jti === 'string' && { [`${extraPrefix}credential-id`]: [`JTI=${jti}`] }),
      },
    };
  }

  /** Validates a legacy token, which never expires but is valid only while its secret contains it. */
  async #legacyUser(sources: TokenSources, claims: JsonMap, token: string): Promise<User> {
    const of = (claim: SecretTokenClaim): string => textOf(claims[secretTokenClaim(claim)]);
    const namespace = of('namespace');
    const secret = await sources.find(resourceOf.secret, namespace, of('secret.name'));
    if (secret === undefined || secret.metadata.deletionTimestamp !== undefined) {
      throw new InvalidToken('service account token has been invalidated');
    }
    const kept = decodeBase64(textOf(mapOf((secret as { data?: unknown }).data)['token']));
    if (kept === undefined || decodeUtf8(kept) !== token) {
      throw new InvalidToken("service account token does not match server's copy");
    }
    const ref = { name: of('service-account.name'), uid: of('service-account.uid') };
    const issuedAtMillis = Date.parse(secret.metadata.creationTimestamp);
    return { ...userOfAccount(await this.#account(sources, namespace, ref)), [origin]: { issuedAtMillis } };
  }

  async #account(sources: TokenSources, namespace: string, { name, uid }: JsonMap): Promise<ApiObject> {
    const account = await sources.find(core('serviceaccounts'), namespace, textOf(name));
    if (account === undefined) throw new InvalidToken(`serviceaccounts "${textOf(name)}" not found`);
    if (this.#isGone(account)) {
      throw new InvalidToken(`service account ${namespace}/${textOf(name)} has been deleted`);
    }
    if (account.metadata.uid !== uid) {
      const message = `service account UID (${account.metadata.uid}) does not match claim (${textOf(uid)})`;
      throw new InvalidToken(message);
    }
    return account;
  }

  async #checkBoundObject(
    sources: TokenSources,
    kind: Bound['kind'],
    namespace: string,
    { name, uid }: JsonMap,
  ): Promise<ApiObject> {
    const place = kind === 'node' ? undefined : namespace;
    const object = await sources.find(resourceOf[kind], place, textOf(name));
    if (object === undefined || this.#isGone(object)) {
      throw new InvalidToken('service account token has been invalidated');
    }
    if (object.metadata.uid === uid) return object;
    const what = kind === 'secret' ? 'secret' : kind;
    throw new InvalidToken(
      `${what} UID (${object.metadata.uid}) does not match service account ${what} ref claim (${textOf(uid)})`,
    );
  }

  /** An object that is being deleted stays valid for `leewaySeconds`. */
  #isGone({ metadata: { deletionTimestamp } }: ApiObject): boolean {
    if (deletionTimestamp === undefined) return false;
    return Date.parse(deletionTimestamp) / 1000 < this.#nowSeconds() - leewaySeconds;
  }

  #nowSeconds(): number {
    return Math.floor(this.#platform.clock.wallMillis() / 1000);
  }
}

const extraPrefix = 'authentication.kubernetes.io/';

function userOfAccount({ metadata: { namespace = '', name, uid } }: ApiObject): User {
  return {
    name: serviceAccountUser({ namespace, name }),
    uid,
    groups: serviceAccountGroups(namespace),
    extra: {},
  };
}
