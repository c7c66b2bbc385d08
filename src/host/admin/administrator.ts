/**
 * src/host/admin holds the operations behind the administrative commands: check, status, certs, snapshot, image,
 * console and uninstall. This file connects to a cluster with the administrator's kubeconfig.
 */
import { mapOf, textOf } from '../../api/formats/json.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { readAll } from '../../client/server-pool.ts';
import type { HttpResponse } from '../../platform/http.ts';
import { connectCommand, type CommandConnection } from '../api-connection.ts';
import { selectKubeconfig, type ClusterFlags } from '../kubeconfig/select-cluster.ts';

/** A connection to one server with administrator credentials. */
export type Administrator = CommandConnection;

export type AdministratorOptions = ClusterFlags;

/** @throws UserError if the kubeconfig is missing or invalid */
export function connectAsAdministrator(options: AdministratorOptions): Administrator {
  return connectCommand(selectKubeconfig(options), 'drydock');
}

/** Connects for a request about one server's own files: that of `--context`, or else this host's. @throws UserError */
export function connectToThisHost(options: AdministratorOptions): Administrator {
  const selection = selectKubeconfig(options);
  return connectCommand(
    selection && { ...selection, prefersThisHost: options.context === undefined },
    'drydock',
  );
}

/**
 * Sends a request to one of drydock's own endpoints and parses the JSON response.
 *
 * @throws UserError with the server's message, or NetworkError
 */
export async function requestJson(
  administrator: Administrator,
  method: 'GET' | 'POST' | 'DELETE',
  path: string,
  timeoutMillis?: number,
): Promise<unknown> {
  return JSON.parse(
    decodeUtf8(await readAll(await requestStream(administrator, method, path, timeoutMillis))),
  );
}

/** Like `requestJson`, but returns the response unread. The caller must consume the body. */
export async function requestStream(
  administrator: Administrator,
  method: 'GET' | 'POST' | 'DELETE',
  path: string,
  timeoutMillis?: number,
): Promise<HttpResponse> {
  const request = { method, path, headers: {}, body: emptyBytes };
  const response = await administrator.http.request(administrator.server, request, {
    tls: 'mutual',
    ...(timeoutMillis !== undefined && { timeoutMillis }),
  });
  if (response.status === 200) return response;
  const text = decodeUtf8(await readAll(response));
  const message = text.startsWith('{') ? textOf(mapOf(JSON.parse(text))['message']) : text.trim();
  throw new UserError(`${administrator.serverUrl()} rejected the request: ${message}`);
}
