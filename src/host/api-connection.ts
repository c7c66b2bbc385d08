/** Connects the commands and the standalone components to their cluster. */
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';

import { UserError } from '../base/user-error.ts';
import type { ApiClient } from '../client/api-client.ts';
import { createApiClient } from '../client/http-api-client.ts';
import type { Http } from '../platform/http.ts';
import type { Logger } from '../platform/logger.ts';
import type { Address } from '../platform/network.ts';
import { ConsoleLogger } from '../platform/os/console-logger.ts';
import { loadReloadable } from '../platform/os/disk/reloaded-files.ts';
import { acceptingGzip } from '../platform/os/http/gzip.ts';
import { createOsPlatform } from '../platform/os/os-platform.ts';
import type { Platform } from '../platform/platform.ts';
import { readTextIfExists } from './files/config-file.ts';
import {
  anonymous,
  loadKubeconfig,
  parseClusterUrl,
  type KubeconfigContext,
} from './files/kubeconfig-file.ts';
import { addressOfUrl, clusterTransport } from './kubeconfig/cluster-transport.ts';
import { selectFromEnvironment, type KubeconfigSelection } from './kubeconfig/selection.ts';
import { ServerChoice } from './kubeconfig/server-choice.ts';
import { usageError } from './options.ts';

/** Where Kubernetes mounts the service account credentials in a pod. */
const serviceAccountDirectory = '/var/run/secrets/kubernetes.io/serviceaccount';

export interface ApiConnection {
  /** A Platform without credentials, for everything except the API. */
  readonly platform: Platform;
  readonly client: ApiClient;
  /** CA bundle that verifies the API server, in PEM. Empty if none is configured. */
  readonly ca: string;
}

export interface CommandConnection extends ApiConnection {
  /** A Platform whose requests carry the user's credentials, for requests to particular servers. */
  readonly serverPlatform: Platform;
  /** Sends requests to the server that `client` uses. */
  readonly http: Http;
  /** Returns the URL of the server that received the last request, without a final slash. */
  serverUrl(): string;
  readonly server: Address;
}

/**
 * Connects a command that a user runs. Without a selection, it uses the pod's service account.
 *
 * @throws UserError
 */
export function connectCommand(
  selection: KubeconfigSelection | undefined,
  userAgent: string,
  logger: Logger = new ConsoleLogger({ level: 'warn' }),
): CommandConnection {
  const context = selection === undefined ? inClusterContext() : loadKubeconfig(selection);
  if (context === undefined) {
    throw new UserError(
      'kubeconfig not found: specify --kubeconfig, set $KUBECONFIG, or run this on a server host as the user who started `drydock server`',
    );
  }
  const { platform, transport, urls, servers } = open(context, logger);
  const http = new ServerChoice(transport, servers, selection?.prefersThisHost);
  return {
    platform,
    client: createApiClient(withHttp(platform, acceptingGzip(http)), {
      servers: [http.current],
      tls: 'mutual',
      userAgent,
    }),
    ca: context.ca,
    serverPlatform: withHttp(platform, transport),
    http,
    serverUrl: () => urls[servers.indexOf(http.current)]!.href.replace(/\/+$/, ''),
    get server() {
      return http.current;
    },
  };
}

export interface ComponentOptions {
  /** Path of the kubeconfig. If empty, $KUBECONFIG is used, or else the pod's service account. */
  readonly kubeconfig: string;
  /** Overrides `current-context`, unless it is empty. */
  readonly context?: string;
  /** Overrides the server address in the kubeconfig, unless it is empty. */
  readonly master?: string;
  readonly userAgent: string;
  readonly logger: Logger;
}

/** Connects a component. Unlike a command, it never uses a kubeconfig that the user did not name. @throws UserError */
export function connect({
  kubeconfig,
  master = '',
  userAgent,
  logger,
  ...rest
}: ComponentOptions): ApiConnection {
  const server = master === '' ? undefined : parseClusterUrl(master);
  if (master !== '' && server === undefined)
    throw usageError(`invalid --master "${master}": expected a URL such as https://10.0.0.1:6443`);
  const name = rest.context || undefined;
  const selection = kubeconfig === '' ? selectFromEnvironment(name) : { files: [kubeconfig], context: name };
  if (selection === undefined && name !== undefined) throw usageError('--context requires --kubeconfig');
  const options = { server, allowsSoleEntry: server === undefined };
  const context = selection === undefined ? inClusterContext(server) : loadKubeconfig(selection, options);
  if (context === undefined) throw usageError('--kubeconfig is required when running outside a cluster');
  const { platform, transport, servers } = open(context, logger);
  const client = createApiClient(withHttp(platform, transport), { servers, tls: 'mutual', userAgent });
  return { platform, client, ca: context.ca };
}

function open(
  context: KubeconfigContext,
  logger: Logger,
): { platform: Platform; transport: Http; urls: readonly URL[]; servers: readonly Address[] } {
  const platform = createOsPlatform({ hostname: hostname(), logger });
  const urls = [context.server, ...context.otherServers];
  const transport = clusterTransport(platform.network.http, context);
  return { platform, transport, urls, servers: urls.map(addressOfUrl) };
}

function withHttp(platform: Platform, http: Http): Platform {
  return { ...platform, network: { ...platform.network, http } };
}

/** Returns the settings of this pod, or of an anonymous user of `master`. Such a connection never uses a proxy. */
function inClusterContext(master?: URL): KubeconfigContext | undefined {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  const ca = `${serviceAccountDirectory}/ca.crt`;
  const isPod = host !== '' && existsSync(ca);
  const server =
    master ?? (isPod ? parseClusterUrl(`${host.includes(':') ? `[${host}]` : host}:${port}`) : undefined);
  if (server === undefined) return undefined;
  const tokenFile = `${serviceAccountDirectory}/token`;
  const readCa = () => ({ ca: isPod ? readMounted(ca) : '' });
  const readToken = () => {
    const token = readMounted(tokenFile).trim();
    return token === '' ? anonymous : { ...anonymous, authorization: `Bearer ${token}` };
  };
  return {
    server,
    otherServers: [],
    ...readCa(),
    isUnchecked: false,
    serverName: '',
    namespace: '',
    client: anonymous.client,
    impersonation: {},
    loadCa: () => loadReloadable(isPod ? [ca] : [], readCa),
    loadCredentials: () =>
      server.protocol === 'https:' && existsSync(tokenFile)
        ? loadReloadable([tokenFile], readToken)
        : anonymous,
  };
}

function readMounted(path: string): string {
  const text = readTextIfExists(path);
  if (text === undefined) throw new UserError(`failed to read ${path}: the file does not exist`);
  return text;
}
