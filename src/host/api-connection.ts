import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';

import type { ApiClient } from '../client/api-client.ts';
import { createApiClient } from '../client/http-api-client.ts';
import type { Logger } from '../platform/logger.ts';
import { createOsPlatform } from '../platform/os/os-platform.ts';
import type { Platform } from '../platform/platform.ts';
import { readKubeconfig, type KubeconfigContext } from './files/kubeconfig-file.ts';
import { usage } from './options.ts';

/** What Kubernetes puts into every pod, for programs that run in the cluster they serve. */
const serviceAccountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';
/** Its token is replaced long before it ends. */
const tokenMillisMax = 60_000;

export interface ApiConnection {
  readonly platform: Platform;
  readonly client: ApiClient;
  /** Who vouches for the API server, in PEM; '' where nobody is named. */
  readonly ca: string;
}

export interface ConnectionOptions {
  /** For messages: the flag that `kubeconfig` comes from. */
  readonly flag: string;
  /** Empty: as a pod of the cluster. */
  readonly kubeconfig: string;
  /** Instead of the server that the kubeconfig names. */
  readonly master?: string;
  readonly userAgent: string;
  readonly logger: Logger;
}

/** A client of the cluster that a kubeconfig names, and a Platform that shows that user's certificate. @throws UserError */
export function connect(options: ConnectionOptions): ApiConnection {
  const { flag, kubeconfig, master = '', userAgent, logger } = options;
  const context = kubeconfig === '' ? inCluster(flag, master) : readKubeconfig(flag, kubeconfig);
  const server = master === '' ? context.server : master;
  const [, scheme, name = '', port] =
    /^(?:(https?):\/\/)?(\[[^\]]+\]|[^/:]+)(?::(\d+))?\/?$/.exec(server) ?? [];
  if (name === '') throw usage(`--${flag}: ${server || 'no server'} is no address like https://HOST:PORT`);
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
    ...(kubeconfig === '' ? { token: podToken() } : context.token !== '' && { token: () => context.token }),
  });
  return { platform, client, ca: context.ca };
}

function inCluster(flag: string, master: string): KubeconfigContext {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  const ca = `${serviceAccountFolder}/ca.crt`;
  const isPod = host !== '' && existsSync(ca);
  if (!isPod && master === '') throw usage(`--${flag} is missing: which cluster?`);
  return {
    server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
    ca: isPod ? readFileSync(ca, 'utf8') : '',
    isUnchecked: false,
    client: { cert: '', key: '' },
    token: '',
  };
}

/** Reads the file again now and then; '' where there is none. */
function podToken(): () => string {
  const path = `${serviceAccountFolder}/token`;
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
