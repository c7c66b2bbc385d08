import { mapOf } from '../../api/formats/json.ts';
import { formatTime, parseTime } from '../../api/formats/time.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import type { ServiceAccount } from '../../api/types/core.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { TokenProjection } from '../../api/types/volumes.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { isMisdated, type TokenDates } from '../../client/token-dates.ts';
import type { Platform } from '../../platform/platform.ts';
import { problemOf } from '../failures.ts';
import { readIfPossible } from '../volumes/payload-writer.ts';
import { isApiError } from '../../api/meta/status.ts';

/**
 * As in the upstream kubelet, a token is refreshed after 80% of its lifetime or one day, whichever comes
 * first.
 */
const refreshFraction = 0.8;
const refreshMillisMax = defineLimit('kubelet.token-refresh-millis', 24 * 3_600_000, [5000, 20_000]);
const defaultSeconds = 3600;

type TokenOptions = Omit<TokenProjection, 'path'>;

interface Token extends TokenDates {
  readonly audience: string | undefined;
  readonly expirationSeconds: number;
  readonly text: string;
}

interface TokenRequest {
  readonly spec: { readonly expirationSeconds?: number };
  readonly status: { readonly token: string; readonly expirationTimestamp: string };
}

/** Caches service account tokens that are bound to one pod, and refreshes them before they expire. */
export class PodTokens {
  readonly #platform: Platform;
  readonly #accounts: ResourceClient<ServiceAccount>;
  readonly #pod: Pod;
  /** Tokens by audience and lifetime: at most one for each token projection and CSI token request. */
  readonly #tokens = new Map<string, Token>();
  /** Tokens that were requested before this time are due, on the monotonic clock. */
  #renewedAtMillis = -Infinity;

  constructor(platform: Platform, accounts: ResourceClient<ServiceAccount>, pod: Pod) {
    this.#platform = platform;
    this.#accounts = accounts;
    this.#pod = pod;
  }

  /**
   * Returns a valid token. Rejects with ApiError or NetworkError if the request fails and no cached token is
   * still valid. `path` is the file in which an earlier process has given the pod a token.
   */
  async get({ audience, expirationSeconds = defaultSeconds }: TokenOptions, path?: string): Promise<string> {
    const { clock, logger } = this.#platform;
    const key = keyOf(audience, expirationSeconds);
    const cached = this.#tokens.get(key);
    const ageMillis = clock.monotonicMillis() - (cached?.requestedAtMillis ?? -Infinity);
    if (
      cached !== undefined &&
      cached.requestedAtMillis >= this.#renewedAtMillis &&
      !isMisdated(clock, cached) &&
      ageMillis < refreshMillisOf(cached)
    )
      return cached.text;
    try {
      let token = await this.#request(audience, expirationSeconds);
      if (cached === undefined && path !== undefined) token = (await this.#adopt(path, token)) ?? token;
      this.#tokens.set(key, token);
      return token.text;
    } catch (error) {
      if (cached === undefined || ageMillis >= cached.lifetimeMillis) throw error;
      const { namespace, name } = this.#pod.metadata;
      logger.warn('failed to refresh service account token, using the cached one', {
        pod: `${namespace ?? ''}/${name}`,
        problem: problemOf(error),
      });
      return cached.text;
    }
  }

  /** Like `get`, but returns the token in the form that CSI drivers receive. */
  async getWithExpiry(options: TokenOptions): Promise<TokenRequest['status']> {
    await this.get(options);
    const { text, expirationTimestamp } = this.#tokens.get(
      keyOf(options.audience, options.expirationSeconds),
    )!;
    return { token: text, expirationTimestamp };
  }

  /** Replaces all tokens, because their signing key is being replaced. Rejects with ApiError or NetworkError. */
  async renew(): Promise<void> {
    this.#renewedAtMillis = this.#platform.clock.monotonicMillis();
    for (const [key, { audience, expirationSeconds }] of this.#tokens) {
      try {
        this.#tokens.set(key, await this.#request(audience, expirationSeconds));
      } catch (error) {
        // The pod or its service account has been deleted, so the old token is not valid either.
        if (!(['NotFound', 'Forbidden', 'Conflict'] as const).some((reason) => isApiError(error, reason)))
          throw error;
      }
    }
  }

  /** Returns the token in `path` if it is not due, and differs from `fresh` only in its dates and its ID. */
  async #adopt(path: string, fresh: Token): Promise<Token | undefined> {
    const text = decodeUtf8((await readIfPossible(this.#platform.disk, path)) ?? emptyBytes);
    const [old, current] = [parseToken(text), parseToken(fresh.text)];
    const expiryMillis = parseTime(fresh.expirationTimestamp);
    if (old === undefined || old.identity !== current?.identity || expiryMillis === undefined)
      return undefined;
    const ageMillis = current.issuedAtMillis - old.issuedAtMillis;
    if (!(ageMillis >= 0 && ageMillis < refreshMillisOf(fresh))) return undefined;
    const expirationTimestamp = formatTime(expiryMillis - ageMillis);
    return { ...fresh, text, expirationTimestamp, requestedAtMillis: fresh.requestedAtMillis - ageMillis };
  }

  async #request(audience: string | undefined, expirationSeconds: number): Promise<Token> {
    const { metadata, spec } = this.#pod;
    const requestedAtMillis = this.#platform.clock.monotonicMillis();
    const body = {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      metadata: {},
      spec: {
        audiences: audience === undefined || audience === '' ? [] : [audience],
        expirationSeconds,
        boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: metadata.name, uid: metadata.uid },
      },
    };
    const response = await this.#accounts.subresource<TokenRequest>(
      'POST',
      spec.serviceAccountName ?? 'default',
      'token',
      { ...(metadata.namespace !== undefined && { namespace: metadata.namespace }), body },
    );
    const lifetimeMillis = (response.spec.expirationSeconds ?? expirationSeconds) * 1000;
    const { token: text, expirationTimestamp } = response.status;
    return { audience, expirationSeconds, text, expirationTimestamp, requestedAtMillis, lifetimeMillis };
  }
}

function refreshMillisOf({ lifetimeMillis }: Token): number {
  return Math.min(lifetimeMillis * refreshFraction, refreshMillisMax.value);
}

/** Parses a JWT without verifying it. `identity` covers the signing key's ID, the lifetime and the subject. */
function parseToken(text: string): { identity: string; issuedAtMillis: number } | undefined {
  const [header, payload = ''] = text.split('.');
  try {
    const claims = mapOf(JSON.parse(decodeUtf8(decodeBase64(payload) ?? emptyBytes)));
    const { iss, sub, aud, iat, exp } = claims;
    const { warnafter: _, ...objects } = mapOf(claims['kubernetes.io']);
    const identity = JSON.stringify([header, iss, sub, aud, objects, Number(exp) - Number(iat)]);
    return { identity, issuedAtMillis: Number(iat) * 1000 };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function keyOf(audience: string | undefined, expirationSeconds = defaultSeconds): string {
  return JSON.stringify([audience, expirationSeconds]);
}
