import { formatYaml } from '../../api/yaml/format.ts';
import type { Address } from '../../platform/network.ts';
import type { TlsMaterial } from '../../platform/os/net/tls.ts';
import { httpsUrl } from '../../cluster/address.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';

const defaultName = 'drydock';
const user = 'drydock-admin';

/**
 * Renders an administrator kubeconfig with the credentials in `tls`. The context `drydock` points to `front`, or else
 * to the first server. Each server also has its own context, for use when that address is down. The result contains a
 * private key, so write it with mode 0600.
 */
export function kubeconfig(
  servers: readonly Pick<ServerConfig, 'name' | 'apiListen'>[],
  tls: TlsMaterial,
  front?: Address,
): string {
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const clusterAt = (address: Address) => ({
    server: httpsUrl(address),
    'certificate-authority-data': base64(tls.ca),
  });
  let alias = defaultName;
  while (servers.some(({ name }) => name === alias)) alias += '-server';
  const clusters = servers.map(({ name, apiListen }) => ({
    name: name === defaultName ? alias : name,
    cluster: clusterAt(apiListen),
  }));
  // kubectl ignores the extension. drydock's own commands try its URLs if `server` does not respond.
  const extension = { servers: clusters.map(({ cluster }) => cluster.server) };
  const fronted = front && {
    name: defaultName,
    cluster: { ...clusterAt(front), extensions: [{ name: 'drydock.dev/servers', extension }] },
  };
  return formatYaml({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': defaultName,
    clusters: fronted === undefined ? clusters : [fronted, ...clusters],
    users: [
      {
        name: user,
        user: { 'client-certificate-data': base64(tls.cert), 'client-key-data': base64(tls.key) },
      },
    ],
    contexts: [
      { name: defaultName, context: { cluster: (fronted ?? clusters[0]!).name, user } },
      ...clusters.map(({ name }) => ({ name, context: { cluster: name, user } })),
    ],
  });
}
