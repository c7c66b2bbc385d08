import { ApiError } from '../../api/meta/status.ts';
import { dictionary } from '../../base/dictionary.ts';
import { defineLimit } from '../../base/limits.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { subjectAccessReviews, tokenReviews } from '../../client/resources.ts';
import { revokedMessage, type CredentialGate } from '../../platform/credential-gate.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Identity } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { TokenGate } from '../../platform/token-gate.ts';
import { problemOf } from '../failures.ts';
import { textResponse } from './responses.ts';

/**
 * The group of API server and administrator certificates. Its members are authorized even if no API server is
 * available.
 */
const adminGroup = 'system:masters';
/**
 * Certificates of this group may read metrics, as its bootstrap role says. The API server is not consulted, because
 * metrics matter most while it is down.
 */
const monitoringGroup = 'system:monitoring';

/** How long authorization decisions are cached, as in the upstream kubelet. */
const allowedMillis = 300_000;
const deniedMillis = 30_000;
const cacheSizeMax = defineLimit('kubelet.cached-reviews', 1_000, [1, 2]);

const verbs: Readonly<Record<string, string>> = {
  GET: 'get',
  HEAD: 'get',
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
};

/**
 * Maps the first path segment to the node subresource that authorizes it. Access to `proxy` allows every
 * path.
 */
const subresources = dictionary<string>({
  metrics: 'metrics',
  logs: 'log',
  stats: 'stats',
  pods: 'pods',
  runningpods: 'pods',
  configz: 'configz',
  healthz: 'healthz',
});

export interface KubeletRevocations {
  readonly gate: CredentialGate;
  /** Returns the digest of the revocations that the node has saved, and updates them if it is not `wanted`. */
  confirm(wanted: string): string;
}

/** Authenticates and authorizes kubelet requests by delegating to the API server. */
export class KubeletAccess {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #nodeName: string;
  readonly #gate: CredentialGate | undefined;
  readonly #tokens: TokenGate;
  readonly #decisions = new Map<string, { readonly isAllowed: boolean; readonly untilMillis: number }>();

  constructor(platform: Platform, client: ApiClient, nodeName: string, gate?: CredentialGate) {
    this.#gate = gate;
    this.#platform = platform;
    this.#client = client;
    this.#nodeName = nodeName;
    this.#tokens = new TokenGate(platform, (token) => this.#isRevoked(token));
  }

  /** Returns the error response for a request that is not allowed, or else its caller. */
  async authorize(request: HttpServerRequest, root: string): Promise<HttpResponse | Identity> {
    const verb = verbs[request.method] ?? 'get';
    const subresource = subresources[root] ?? 'proxy';
    try {
      const token = tokenOf(request);
      const caller = token === undefined ? request.identity : await this.#review(token);
      if (caller === undefined)
        return textResponse(
          401,
          'Unauthorized: present a client certificate of this cluster or a bearer token\n',
        );
      if (this.#gate?.catchingUp !== undefined) await this.#gate.catchingUp;
      if (this.#gate?.isRevoked(caller) === true)
        return textResponse(401, `Unauthorized: ${revokedMessage}\n`);
      const held = this.#gate?.whyHeld?.(caller);
      if (held !== undefined) return textResponse(503, `${held}\n`);
      if (caller.groups.includes(adminGroup)) return caller;
      if (
        subresource === 'metrics' &&
        verb === 'get' &&
        request.identity?.groups.includes(monitoringGroup) === true
      )
        return caller;
      for (const each of new Set([subresource, 'proxy'])) {
        if (await this.#isAllowed(caller, verb, each)) return caller;
      }
      const what = `(user=${caller.user}, verb=${verb}, resource=nodes, subresource=${subresource})`;
      return textResponse(403, `Forbidden ${what}\n`);
    } catch (error) {
      const problem = problemOf(error);
      this.#platform.logger.warn('failed to authorize kubelet request with the API server', { problem });
      return textResponse(
        500,
        `Internal error: failed to authorize the request with the API server: ${problem}\n`,
      );
    }
  }

  /** Returns a response whose stream ends when the certificate or the token of `caller` is revoked. */
  guard(caller: Identity, request: HttpServerRequest, response: HttpResponse): HttpResponse {
    const token = tokenOf(request);
    const guarded = token === undefined ? response : this.#tokens.guardResponse(token, request, response);
    return this.#gate?.guardResponse(caller, request, guarded) ?? guarded;
  }

  async #isRevoked(token: string): Promise<boolean> {
    try {
      return (await this.#review(token)) === undefined;
    } catch (error) {
      if (error instanceof ApiError || error instanceof NetworkError) return false;
      throw error;
    }
  }

  async #review(token: string): Promise<Identity | undefined> {
    const { status } = await this.#client.resource(tokenReviews).create({
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenReview',
      metadata: {},
      spec: { token },
    });
    const { username = '', groups = [], extra } = status?.user ?? {};
    if (status?.authenticated !== true) return undefined;
    const node = extra?.['authentication.kubernetes.io/node-name']?.[0];
    return { user: username, groups, ...(node !== undefined && { holder: `system:node:${node}` }) };
  }

  async #isAllowed({ user, groups }: Identity, verb: string, subresource: string): Promise<boolean> {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const key = JSON.stringify([user, groups, verb, subresource]);
    const known = this.#decisions.get(key);
    if (known !== undefined && known.untilMillis > nowMillis) return known.isAllowed;
    const { status } = await this.#client.resource(subjectAccessReviews).create({
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SubjectAccessReview',
      metadata: {},
      spec: {
        user,
        groups,
        resourceAttributes: { verb, group: '', resource: 'nodes', subresource, name: this.#nodeName },
      },
    });
    const isAllowed = status?.allowed === true;
    if (this.#decisions.size >= cacheSizeMax.value) this.#decisions.clear();
    const untilMillis = nowMillis + (isAllowed ? allowedMillis : deniedMillis);
    this.#decisions.set(key, { isAllowed, untilMillis });
    return isAllowed;
  }
}

/** Returns the bearer token of a request, unless a client certificate identifies its caller. */
function tokenOf({ identity, headers }: HttpServerRequest): string | undefined {
  return identity === undefined ? /^Bearer (\S+)$/i.exec(headers['authorization'] ?? '')?.[1] : undefined;
}
