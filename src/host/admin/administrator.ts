/**
 * src/host/admin holds the operations behind the administrative commands: check, status, certs, snapshot, image,
 * console and uninstall. This file connects to a cluster with the administrator's kubeconfig.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { mapOf, textOf } from '../../api/formats/json.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { readAll } from '../../client/server-pool.ts';
import type { HttpResponse } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import { rejectNodeServers } from '../pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { readKubeconfig } from '../files/kubeconfig-file.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { parseServerUrl } from '../../cluster/join/discovery.ts';
import { defaultDataDirectory, machineName } from '../machine-address.ts';
import { kubeconfigFile } from '../server/server-files.ts';

/** A connection to one server with administrator credentials. */
export interface Administrator {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly server: Address;
  /** The cluster's CA certificate, in PEM. */
  readonly ca: string;
}

export interface AdministratorOptions {
  readonly kubeconfig?: string;
}

/**
 * Connects with the kubeconfig from the options, $KUBECONFIG or this host's server, in that order.
 *
 * @throws UserError if the kubeconfig is missing or invalid
 */
export function connectAsAdministrator(options: AdministratorOptions): Administrator {
  const localKubeconfig = join(defaultDataDirectory('server'), kubeconfigFile);
  const path = options.kubeconfig ?? (process.env['KUBECONFIG'] || localKubeconfig);
  if (!existsSync(path)) {
    throw new UserError(
      `kubeconfig ${path} not found: specify --kubeconfig, or run this on a server host as the user who started \`drydock server\``,
    );
  }
  const { server, ca, client: tls, token } = readKubeconfig('kubeconfig', path);
  const address = parseServerUrl('--kubeconfig', server);
  const platform = createOsPlatform({
    hostname: machineName(),
    tls: { ca, ...tls, policy: rejectNodeServers },
  });
  const client = createApiClient(platform, {
    servers: [address],
    tls: 'mutual',
    userAgent: 'drydock',
    ...(token !== '' && { token: () => token }),
  });
  return { platform, client, server: address, ca };
}

/**
 * Sends a request to one of drydock's own endpoints and parses the JSON response.
 *
 * @throws UserError with the server's message, or NetworkError
 */
export async function requestJson(
  administrator: Administrator,
  method: 'GET' | 'DELETE',
  path: string,
): Promise<unknown> {
  return JSON.parse(decodeUtf8(await readAll(await requestStream(administrator, method, path))));
}

/** Like `requestJson`, but returns the response unread. The caller must consume the body. */
export async function requestStream(
  { platform, server }: Administrator,
  method: 'GET' | 'DELETE',
  path: string,
): Promise<HttpResponse> {
  const request = { method, path, headers: {}, body: emptyBytes };
  const response = await platform.network.http.request(server, request, { tls: 'mutual' });
  if (response.status === 200) return response;
  const text = decodeUtf8(await readAll(response));
  const message = text.startsWith('{') ? textOf(mapOf(JSON.parse(text))['message']) : text.trim();
  throw new UserError(`${httpsUrl(server)} rejected the request: ${message}`);
}
