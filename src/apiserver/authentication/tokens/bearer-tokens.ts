import { sha256 } from '@noble/hashes/sha2.js';

import { serviceUnavailable, unauthorized } from '../../../api/meta/errors.ts';
import { ApiError } from '../../../api/meta/status.ts';
import { encodeUtf8 } from '../../../base/bytes.ts';
import { defineLimit } from '../../../base/limits.ts';
import { EtcdError } from '../../../etcd/errors.ts';
import { revokedMessage, type CredentialGate } from '../../../platform/credential-gate.ts';
import type { HttpServerRequest } from '../../../platform/http.ts';
import type { Platform } from '../../../platform/platform.ts';
import { TokenGate } from '../../../platform/token-gate.ts';
import type { CachedObjects } from '../../admission/cached-objects.ts';
import { aggregate } from '../../authorization/authorizer.ts';
import { TimedCache } from '../../timed-cache.ts';
import type { Authenticator } from '../authentication.ts';
import { credentialOf, streamGuard, type User } from '../user.ts';
import { InvalidToken } from './token-authenticator.ts';
import type { TokenAuthenticator, TokenHolder } from './token-authenticator.ts';
import { TokenSources } from './token-sources.ts';
import type { KeyRing } from '../../../platform/credentials.ts';

/** How long a valid token is cached, unless an object that it depends on changes. */
const cacheTtlMillis = defineLimit('apiserver.token-cache-millis', 10_000, [100, 5000]);

/** Authenticates `Authorization: Bearer TOKEN`. */
export class BearerTokens implements Authenticator {
  readonly #authenticators: readonly TokenAuthenticator[];
  /** Keyed by token hash. A cache hit needs no signature check. */
  readonly #cache: TimedCache<{ readonly holder: TokenHolder; readonly sources: TokenSources }>;
  readonly #objects: CachedObjects;
  readonly #gate: TokenGate;
  readonly #revocations: CredentialGate | undefined;
  readonly #keys: Pick<KeyRing, 'publicKeys'>;

  /** A change of the service account `keys` invalidates the cache. */
  constructor(
    platform: Platform,
    objects: CachedObjects,
    authenticators: readonly TokenAuthenticator[],
    keys: Pick<KeyRing, 'publicKeys'>,
    revocations?: CredentialGate,
  ) {
    this.#revocations = revocations;
    this.#keys = keys;
    this.#authenticators = authenticators;
    this.#cache = new TimedCache(platform.clock);
    this.#objects = objects;
    this.#gate = new TokenGate(platform, (token) => this.#isRevoked(token));
  }

  async authenticate(request: HttpServerRequest): Promise<User | undefined> {
    const token = /^bearer +(\S+)/i.exec(request.headers['authorization'] ?? '')?.[1];
    if (token === undefined) return undefined;
    try {
      const { user } = await this.holderOf(token);
      return { ...user, [streamGuard]: (response) => this.#gate.guardResponse(token, request, response) };
    } catch (error) {
      if (error instanceof InvalidToken) throw unauthorized();
      throw error;
    }
  }

  /** Authenticates a token for `audiences`, which default to this server's. Rejects with InvalidToken or ApiError. */
  async holderOf(token: string, audiences?: readonly string[]): Promise<TokenHolder> {
    const key = tokenKey(token, audiences) + this.#keys.publicKeys.map(({ kid }) => kid).join();
    let known = this.#cache.get(key);
    if (known?.sources.areUnchanged() !== true) {
      const sources = new TokenSources(this.#objects);
      known = { holder: await this.#tryAll(token, audiences, sources), sources };
      this.#cache.set(key, known, cacheTtlMillis.value);
    }
    const { holder } = known;
    const credential = credentialOf(holder.user);
    if (this.#revocations?.isRevoked(credential) === true) throw new InvalidToken(revokedMessage);
    // A token without a time of issue, such as one from a file, can be of any age.
    const held = this.#revocations?.whyHeld?.({ issuedAtMillis: 0, ...credential });
    if (held !== undefined) throw serviceUnavailable(held);
    return holder;
  }

  async #isRevoked(token: string): Promise<boolean> {
    try {
      await this.holderOf(token);
      return false;
    } catch (error) {
      if (error instanceof InvalidToken) return !error.keepsStreams;
      if (error instanceof ApiError || error instanceof EtcdError) return false;
      throw error;
    }
  }

  /** Tries all authenticators, because one may accept a token that another rejects. */
  async #tryAll(
    token: string,
    audiences: readonly string[] | undefined,
    sources: TokenSources,
  ): Promise<TokenHolder> {
    const errors: InvalidToken[] = [];
    for (const authenticator of this.#authenticators) {
      try {
        const holder = await authenticator.authenticate(token, audiences, sources);
        if (holder !== undefined) return holder;
      } catch (error) {
        if (!(error instanceof InvalidToken)) throw error;
        errors.push(error);
      }
    }
    throw new InvalidToken(aggregate(errors.map(({ message }) => message)) || 'invalid bearer token', {
      keepsStreams: errors.some((error) => error.keepsStreams),
    });
  }
}

/** Returns a cache key that does not contain the token itself. */
export function tokenKey(token: string, audiences: readonly string[] | undefined): string {
  return `${sha256(encodeUtf8(token)).toHex()} ${JSON.stringify(audiences ?? null)}`;
}
