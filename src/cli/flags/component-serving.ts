import { join } from 'node:path';

import { must } from '../../base/assert.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Reloadable } from '../../base/reloadable.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import type { KeyPair } from '../../host/pki/key-pair.ts';
import { addContainmentMetrics } from '../../platform/containment.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import { metricsResponse } from '../../platform/metrics-page.ts';
import type { Identity, Listener } from '../../platform/network.ts';
import type { ApiConnection } from '../../host/api-connection.ts';
import { UserError } from '../../base/user-error.ts';
import type { ServingFlag } from './component-flag-table.ts';
import { listValue, type FlagValues } from './flag-set.ts';
import { readServingPolicy } from './serving-policy.ts';
import { integerOption } from '../../host/options.ts';
import {
  certificateHosts,
  combineTls,
  ensureSelfSigned,
  flagFile,
  loadCa,
  loadKeyPair,
} from '../../host/pki/tls-files.ts';

const selfSignedDays = 365;

interface Review extends ApiObject {
  readonly spec: unknown;
  readonly status?: {
    readonly authenticated?: boolean;
    readonly user?: { readonly username?: string; readonly groups?: readonly string[] };
    readonly allowed?: boolean;
  };
}

const reviews = (group: string, kind: string): ResourceRef<Review> => ({
  group: `${group}.k8s.io`,
  version: 'v1',
  resource: `${kind.toLowerCase()}s`,
  kind,
  namespaced: false,
});
const tokenReviews = reviews('authentication', 'TokenReview');
const accessReviews = reviews('authorization', 'SubjectAccessReview');

/**
 * Serves the health endpoints and /metrics over HTTPS. The API server authenticates and authorizes every
 * request outside --authorization-always-allow-paths. Returns undefined if --secure-port is 0.
 *
 * @throws UserError
 */
export async function serveComponentPages(
  component: string,
  { platform, client }: Pick<ApiConnection, 'platform' | 'client'>,
  flags: FlagValues<ServingFlag>,
): Promise<Listener | undefined> {
  const port = integerOption('--secure-port', String(flags['secure-port']), 0, 65_535);
  if (port === 0) return undefined;
  const metrics = must(platform.metrics);
  addContainmentMetrics(metrics, platform.containment);
  const alwaysAllowed = listValue(flags['authorization-always-allow-paths']);
  const page = async ({ path, headers, identity }: HttpServerRequest): Promise<HttpResponse> => {
    const [name = ''] = path.split('?');
    if (!alwaysAllowed.includes(name)) {
      const rejection = await authorizeRequest(client, name, headers['authorization'] ?? '', identity);
      if (rejection !== undefined)
        return textResponse(rejection, rejection === 401 ? 'Unauthorized' : 'Forbidden');
    }
    if (['/healthz', '/livez', '/readyz'].includes(name)) return textResponse(200, 'ok');
    return name === '/metrics' ? metricsResponse(metrics.collect()) : textResponse(404, 'not found');
  };
  const host = String(flags['bind-address']);
  const tls = await readTls(component, flags, host);
  try {
    return await platform.network.http.serve({ host, port }, page, { tls });
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    throw new UserError(`${error.message}: choose another --secure-port, or 0 to disable serving`, {
      cause: error,
    });
  }
}

async function readTls(component: string, flags: FlagValues<ServingFlag>, host: string) {
  const trust = loadCa(flagFile(flags, 'client-ca-file'));
  const configured = loadKeyPair(flagFile(flags, 'tls-cert-file'), flagFile(flags, 'tls-private-key-file'));
  const pair = configured.cert === '' ? await loadSelfSigned(component, flags, host) : configured;
  return combineTls(pair, trust, {
    clientCertificates: trust.ca === '' ? 'none' : 'asked',
    policy: readServingPolicy(flags),
  });
}

async function loadSelfSigned(
  component: string,
  flags: FlagValues<ServingFlag>,
  host: string,
): Promise<Reloadable<KeyPair>> {
  const request = { commonName: component, hosts: certificateHosts([host]), days: selfSignedDays };
  const directory = flags['cert-dir'];
  if (directory === undefined) {
    const { createSelfSigned } = await import('../../platform/os/crypto/pki.ts');
    return createSelfSigned(request);
  }
  const path = join(String(directory), component);
  return ensureSelfSigned('cert-dir', { cert: `${path}.crt`, key: `${path}.key` }, request);
}

/**
 * Delegates authentication and authorization to the API server. Returns the HTTP status with which to reject
 * the request, or undefined if it is allowed.
 */
async function authorizeRequest(
  client: ApiClient,
  path: string,
  authorization: string,
  identity: Identity | undefined,
): Promise<401 | 403 | undefined> {
  const review = (ref: ResourceRef<Review>, spec: unknown): Promise<Review> =>
    client.resource(ref).create({ apiVersion: `${ref.group}/v1`, kind: ref.kind, metadata: {}, spec });
  try {
    let user = identity;
    const [, token] = /^Bearer +(.+)$/i.exec(authorization) ?? [];
    if (user === undefined && token !== undefined) {
      const { status } = await review(tokenReviews, { token });
      if (status?.authenticated === true) {
        user = { user: status.user?.username ?? '', groups: status.user?.groups ?? [] };
      }
    }
    if (user === undefined) return 401;
    const nonResourceAttributes = { path, verb: 'get' };
    const { status } = await review(accessReviews, { ...user, nonResourceAttributes });
    return status?.allowed === true ? undefined : 403;
  } catch (error) {
    if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
    return 403;
  }
}

function textResponse(status: number, text: string): HttpResponse {
  return { status, headers: { 'content-type': 'text/plain; charset=utf-8' }, body: encodeUtf8(`${text}\n`) };
}
