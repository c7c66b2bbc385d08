import { stringify } from 'yaml';

import type { TlsMaterial } from '../../platform/os/net/tls.ts';
import { httpsUrl } from '../../cluster/address.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';

/**
 * Renders an administrator kubeconfig with the credentials in `tls`. The context `drydock` points to the
 * first server. Each server also has its own context, for use when the first is down. The result contains a
 * private key, so write it with mode 0600.
 */
export function kubeconfig(
  servers: readonly Pick<ServerConfig, 'name' | 'apiListen'>[],
  tls: TlsMaterial,
): string {
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const user = 'drydock-admin';
  const contexts = [
    { name: 'drydock', server: servers[0]! },
    ...servers.map((server) => ({ name: server.name, server })),
  ];
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'drydock',
    clusters: servers.map(({ name, apiListen }) => ({
      name,
      cluster: { server: httpsUrl(apiListen), 'certificate-authority-data': base64(tls.ca) },
    })),
    users: [
      {
        name: user,
        user: { 'client-certificate-data': base64(tls.cert), 'client-key-data': base64(tls.key) },
      },
    ],
    contexts: contexts.map(({ name, server }) => ({ name, context: { cluster: server.name, user } })),
  });
}
