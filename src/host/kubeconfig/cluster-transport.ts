import { setTimeout as sleep } from 'node:timers/promises';

import { readAllBytes } from '../../base/bytes.ts';
import type { Http, HttpRequest, HttpRequestOptions, HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { abortedError } from '../../platform/os/http/outgoing-request.ts';
import { anonymous, type Credentials, type KubeconfigContext } from '../files/kubeconfig-file.ts';
import { rejectNodeServers } from '../pki/certificates.ts';
import { CredentialCache } from './credential-cache.ts';

/** How often a request is repeated after status 429, as in client-go. */
const throttledRetriesMax = 10;
const retryAfterSecondsMax = 30;
const discardedBytesMax = 64 * 1024;

export function addressOfUrl({ hostname, port, protocol }: URL): Address {
  return { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || (protocol === 'http:' ? 80 : 443)) };
}

/**
 * Returns an Http that sends every request with the TLS settings, proxy, credentials and path prefix of
 * `context`. A request with its own Authorization header, such as a controller's, gets no other credentials.
 *
 * @throws UserError if the credentials are unavailable
 */
export function clusterTransport(http: Http, context: KubeconfigContext): Http {
  const cache = new CredentialCache(context);
  return {
    serve: (...parameters) => http.serve(...parameters),
    async request(address, request, options, accept) {
      const actsAsUser = request.headers['authorization'] === undefined && options.tls !== 'unnamed';
      let mayRenew = actsAsUser;
      for (let throttled = 0; ;) {
        const credentials = actsAsUser ? await cache.current() : undefined;
        const response = await http.request(
          address,
          prepareRequest(context, address, request, credentials),
          { ...options, ...connectionOptions(context, address, cache.ca, credentials) },
          accept,
        );
        // The server has not processed a request that it rejects with 401 or 429, so a write may be repeated.
        if (response.status !== 401 && response.status !== 429) return response;
        const rejection = { ...response, body: await readAllBytes(response.body, discardedBytesMax) };
        if (response.status === 401) {
          if (!mayRenew || !(await cache.replace(credentials!))) return rejection;
          mayRenew = false;
          continue;
        }
        const delayMillis = retryDelayMillis(response);
        if (delayMillis === undefined || throttled++ === throttledRetriesMax) return rejection;
        await sleep(delayMillis, undefined, { signal: options.signal }).catch(() => {
          throw abortedError(address);
        });
      }
    },
  };
}

/** Returns the kubeconfig's URL for `address`. There is none for the members that `drydock status` discovers. */
function configuredUrl(
  { server, otherServers }: KubeconfigContext,
  { host, port }: Address,
): URL | undefined {
  return [server, ...otherServers].find(
    (url) => addressOfUrl(url).host === host && addressOfUrl(url).port === port,
  );
}

function prepareRequest(
  context: KubeconfigContext,
  address: Address,
  request: HttpRequest,
  credentials: Credentials | undefined,
): HttpRequest {
  const prefix = configuredUrl(context, address)?.pathname.replace(/\/+$/, '') ?? '';
  const own = credentials && credentialHeaders(context, credentials);
  return {
    ...request,
    path: prefix + request.path,
    headers: { ...request.headers, ...own?.headers },
    repeated: { ...request.repeated, ...own?.repeated },
  };
}

/** Returns the headers that authenticate the user, and those that impersonate another. */
export function credentialHeaders(
  { impersonation }: KubeconfigContext,
  { authorization }: Credentials,
): Pick<HttpRequest, 'headers' | 'repeated'> {
  return { headers: authorization === '' ? {} : { authorization }, repeated: impersonation };
}

export function connectionOptions(
  context: KubeconfigContext,
  address: Address,
  ca: string,
  { client }: Credentials = anonymous,
): Pick<HttpRequestOptions, 'tls' | 'proxy'> {
  const { server, isUnchecked, proxy } = context;
  const serverName = (configuredUrl(context, address) && context.serverName) || address.host;
  const tls = { ...rejectNodeServers, ca, isUnchecked, serverName, ...(client.cert !== '' && { client }) };
  return { tls: server.protocol === 'http:' ? 'none' : tls, ...(proxy !== undefined && { proxy }) };
}

function retryDelayMillis({ headers }: HttpResponse): number | undefined {
  const seconds = headers['retry-after'] ?? '';
  return /^\d+$/.test(seconds) ? Math.min(Number(seconds), retryAfterSecondsMax) * 1000 : undefined;
}
