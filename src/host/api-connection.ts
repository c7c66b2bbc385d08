import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';

import type { ApiClient } from '../client/api-client.ts';
import { createApiClient } from '../client/http-api-client.ts';
import type { Logger } from '../platform/logger.ts';
import { createOsPlatform } from '../platform/os/os-platform.ts';
import type { Platform } from '../platform/platform.ts';
import { readKubeconfig, type KubeconfigContext } from './files/kubeconfig-file.ts';
import { usageError } from './options.ts';

/** Where Kubernetes mounts the service account credentials in a pod. */
const serviceAccountDirectory = '/var/run/secrets/kubernetes.io/serviceaccount';
/** How long the token is cached. The kubelet replaces the file long before the token expires. */
const tokenMillisMax = 60_000;

export interface ApiConnection {
  readonly platform: Platform;
  readonly client: ApiClient;
  /** CA bundle that verifies the API server, in PEM. Empty if none is configured. */
  readonly ca: string;
}

export interface ConnectionOptions {
  /** Name of the flag that supplied `kubeconfig`, for error messages. */
  readonly flag: string;
  /** Path of the kubeconfig. If empty, the in-cluster configuration is used. */
  readonly kubeconfig: string;
  /** Overrides the server address in the kubeconfig. */
  readonly master?: string;
  readonly userAgent: string;
  readonly logger: Logger;
}

/**
 * Creates an API client for the kubeconfig's cluster, and a Platform that presents the user's client
 * certificate.
 *
 * @throws UserError
 */
export function connect(options: ConnectionOptions): ApiConnection {
  const { flag, kubeconfig, master = '', userAgent, logger } = options;
  const context = kubeconfig === '' ? inClusterContext(flag, master) : readKubeconfig(flag, kubeconfig);
  const server = master === '' ? context.server : master;
  const [, scheme, name = '', port] =
    /^(?:(https?):\/\/)?(\[[^\]]+\]|[^/:]+)(?::(\d+))?\/?$/.exec(server) ?? [];
  if (name === '')
    throw usageError(`invalid --${flag}: server address "${server}" is not of the form https://HOST:PORT`);
  const isSecure = scheme !== 'http';
  const platform = createOsPlatform({
    hostname: hostname(),
    logger,
    tls: { ca: context.ca, ...context.client, policy: { unchecked: context.isUnchecked } },
  });
  const client = createApiClient(platform, {
    servers: [{ host: name.replaceAll(/[[\]]/g, ''), port: Number(port ?? (isSecure ? 443 : 80)) }],
    tls: isSecure ? 'mutual' : 'none',
    userAgent,
    ...(kubeconfig === ''
      ? { token: createPodTokenReader() }
      : context.token !== '' && { token: () => context.token }),
  });
  return { platform, client, ca: context.ca };
}

function inClusterContext(flag: string, master: string): KubeconfigContext {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  const ca = `${serviceAccountDirectory}/ca.crt`;
  const isPod = host !== '' && existsSync(ca);
  if (!isPod && master === '') throw usageError(`--${flag} is required when running outside a cluster`);
  return {
    server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
    ca: isPod ? readFileSync(ca, 'utf8') : '',
    isUnchecked: false,
    client: { cert: '', key: '' },
    token: '',
  };
}

/**
 * Returns a getter that rereads the pod's token file periodically. The getter returns '' if the file is
 * missing.
 */
function createPodTokenReader(): () => string {
  const path = `${serviceAccountDirectory}/token`;
  let token = '';
  let readAt = -Infinity;
  return () => {
    if (performance.now() - readAt > tokenMillisMax) {
      token = existsSync(path) ? readFileSync(path, 'utf8').trim() : '';
      readAt = performance.now();
    }
    return token;
  };
}
