import { isMap, listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import {
  secretTokenClaim,
  secretTokenIssuer,
  type SecretTokenClaim,
} from '../../../api/tokens/secret-token.ts';
import type { ApiObject } from '../../../api/types/meta.ts';
import { decodeBase64 } from '../../../base/base64.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { KeyRing } from '../../../platform/credentials.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { CachedObjects } from '../../admission/cached-objects.ts';
import { quotedList } from '../../authorization/rbac/policy-rule.ts';
import { uuid } from '../../registry/uuid.ts';
import type { User } from '../user.ts';
import { serviceAccountGroups, serviceAccountUser } from '../well-known-users.ts';
import { issuerOf } from './json-web-token.ts';
import { InvalidToken } from './token-authenticator.ts';
import type { TokenAuthenticator, TokenHolder } from './token-authenticator.ts';

/** As the flags `--service-account-…` and `--api-audiences` say it. */
export interface ServiceAccountOptions {
  readonly keys: KeyRing;
  /** The first issues tokens, all are believed. */
  readonly issuers: readonly string[];
  /** This server, as tokens name it. Default: the issuers. */
  readonly audiences?: readonly string[];
  /** 0 = as long as somebody asks for. */
  readonly maxExpirationSeconds?: number;
  /** Where others find the public keys. Default: this server's own document. */
  readonly keysUri?: string;
  /** Lets tokens that kubelets mount hold for a year, for clients that never read them again. Default true. */
  readonly extendsExpiration?: boolean;
}

/** What a token is bound to: it ends with the object. */
export interface Bound {
  readonly kind: 'pod' | 'secret' | 'node';
  readonly object: ApiObject;
}

/** Clocks differ, and caches are late. */
const leewaySeconds = 60;
/** What kubelets ask for when they mean "a little over an hour, or longer for old clients". */
const mountedTokenSeconds = 3_607;
const yearSeconds = 365 * 24 * 3_600;

const core = (resource: string) => ({ group: '', version: 'v1', resource }) as const;
const resourceOf = { pod: core('pods'), secret: core('secrets'), node: core('nodes') } as const;

/** The tokens by which pods and controllers are service accounts: signed by the server, and worth as long as what they are bound to. */
export class ServiceAccountTokens implements TokenAuthenticator {
  readonly audiences: readonly string[];
  readonly issuer: string;
  readonly keys: KeyRing;
  readonly #platform: Platform;
  readonly #objects: CachedObjects;
  readonly #options: ServiceAccountOptions;

  constructor(platform: Platform, objects: CachedObjects, options: ServiceAccountOptions) {
    this.#platform = platform;
    this.#objects = objects;
    this.#options = options;
    this.keys = options.keys;
    this.issuer = options.issuers[0] ?? '';
    this.audiences = options.audiences ?? options.issuers;
  }

  /** `expirationSeconds` as asked for; the token may hold longer, and warn in the audit log from then on. */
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

  /** The longest that may be asked for, or less. */
  lifetimeOf(expirationSeconds: number): number {
    const { maxExpirationSeconds = 0 } = this.#options;
    return maxExpirationSeconds > 0 ? Math.min(maxExpirationSeconds, expirationSeconds) : expirationSeconds;
  }

  async authenticate(
    token: string,
    audiences: readonly string[] = this.audiences,
  ): Promise<TokenHolder | undefined> {
    const issuer = issuerOf(token);
    if (issuer !== secretTokenIssuer && !this.#options.issuers.includes(issuer)) return undefined;
    const claims = await this.keys.verify(token);
    if (claims === undefined) return undefined;
    const own = listOf(claims['aud']).map(textOf);
    const meant = own.length === 0 ? this.audiences : own;
    const common = meant.filter((audience) => audiences.includes(audience));
    if (common.length === 0) {
      const targets = quotedList(audiences);
      throw new InvalidToken(
        `token audiences ${quotedList(meant)} is invalid for the target audiences ${targets}`,
      );
    }
    const user =
      issuer === secretTokenIssuer ? await this.#legacyUser(claims, token) : await this.#userOf(claims);
    return { user, audiences: common };
  }

  async #userOf(claims: JsonMap): Promise<User> {
    const now = this.#nowSeconds();
    if (Number(claims['exp'] ?? Infinity) + leewaySeconds < now) {
      throw new InvalidToken('service account token has expired');
    }
    if (Number(claims['nbf'] ?? 0) - leewaySeconds > now) {
      throw new InvalidToken('service account token is not valid yet');
    }
    const { namespace, serviceaccount, pod, secret, node } = mapOf(claims['kubernetes.io']);
    const account = await this.#account(textOf(namespace), mapOf(serviceaccount));
    for (const [kind, ref] of Object.entries({ secret, pod, ...(!isMap(pod) && { node }) })) {
      if (isMap(ref)) await this.#mustBeThere(kind as Bound['kind'], textOf(namespace), ref);
    }
    const extra = Object.entries({ pod, node }).flatMap(([kind, ref]) =>
      Object.entries(mapOf(ref)).map(
        ([key, value]) => [`${extraPrefix}${kind}-${key}`, [textOf(value)]] as const,
      ),
    );
    const { jti } = claims;
    return {
      ...userOfAccount(account),
      extra: {
        ...Object.fromEntries(extra),
        ...(typeof jti === 'string' && { [`${extraPrefix}credential-id`]: [`JTI=${jti}`] }),
      },
    };
  }

  /** They hold for ever, but only as long as their secret holds them. */
  async #legacyUser(claims: JsonMap, token: string): Promise<User> {
    const of = (claim: SecretTokenClaim): string => textOf(claims[secretTokenClaim(claim)]);
    const namespace = of('namespace');
    const secret = await this.#objects.find(resourceOf.secret, namespace, of('secret.name'));
    if (secret === undefined || secret.metadata.deletionTimestamp !== undefined) {
      throw new InvalidToken('service account token has been invalidated');
    }
    const kept = decodeBase64(textOf(mapOf((secret as { data?: unknown }).data)['token']));
    if (kept === undefined || decodeUtf8(kept) !== token) {
      throw new InvalidToken("service account token does not match server's copy");
    }
    const ref = { name: of('service-account.name'), uid: of('service-account.uid') };
    return userOfAccount(await this.#account(namespace, ref));
  }

  async #account(namespace: string, { name, uid }: JsonMap): Promise<ApiObject> {
    const account = await this.#objects.find(core('serviceaccounts'), namespace, textOf(name));
    if (account === undefined) throw new InvalidToken(`serviceaccounts "${textOf(name)}" not found`);
    if (this.#isGone(account)) {
      throw new InvalidToken(`service account ${namespace}/${textOf(name)} has been deleted`);
    }
    if (account.metadata.uid !== uid) {
      const why = `service account UID (${account.metadata.uid}) does not match claim (${textOf(uid)})`;
      throw new InvalidToken(why);
    }
    return account;
  }

  async #mustBeThere(kind: Bound['kind'], namespace: string, { name, uid }: JsonMap): Promise<void> {
    const place = kind === 'node' ? undefined : namespace;
    const object = await this.#objects.find(resourceOf[kind], place, textOf(name));
    if (object === undefined || this.#isGone(object)) {
      throw new InvalidToken('service account token has been invalidated');
    }
    if (object.metadata.uid === uid) return;
    const what = kind === 'secret' ? 'secret' : kind;
    throw new InvalidToken(
      `${what} UID (${object.metadata.uid}) does not match service account ${what} ref claim (${textOf(uid)})`,
    );
  }

  /** What is being deleted counts a moment longer. */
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
