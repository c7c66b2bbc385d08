import { basename, dirname } from 'node:path';

import { formatYaml } from '../../api/yaml/format.ts';
import type { Address } from '../../platform/network.ts';
import type { TlsMaterial } from '../../platform/os/net/tls.ts';
import { httpsUrl } from '../../cluster/address.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { fnv1a64 } from '../../base/hash.ts';
import { namedClustersDirectory } from '../data-directory.ts';

/** kubectl ignores these. drydock's own commands try the URLs of the first if `server` does not respond. */
export const serversExtension = 'drydock.dev/servers';
export const localExtension = 'drydock.dev/local';

/** Returns the name of a local cluster's context. The contexts of its servers add their names to it. */
export function localContextOf(dataDirectory: string): string {
  const name = basename(dataDirectory);
  if (dirname(dataDirectory) === namedClustersDirectory()) return `drydock-${name}`;
  // Every checkout has a .drydock.
  const title = name.startsWith('.') ? basename(dirname(dataDirectory)) : name;
  return `drydock-${title.replaceAll(/[^\w.-]+/g, '-')}-${fnv1a64(dataDirectory).toString(16).slice(-4)}`;
}

/**
 * Renders an administrator kubeconfig with the credentials in `tls`. The current context points to `front`, or else
 * to the first server. Each server also has its own context, for use when that address is down. With `localDirectory`,
 * all names are those of that local cluster, so that kubeconfigs can be merged. The result contains a private key, so
 * write it with mode 0600.
 */
export function kubeconfig(
  servers: readonly Pick<ServerConfig, 'name' | 'apiListen'>[],
  tls: TlsMaterial,
  front?: Address,
  localDirectory?: string,
): string {
  const current = localDirectory === undefined ? 'drydock' : localContextOf(localDirectory);
  const user = `${current}-admin`;
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const local =
    localDirectory === undefined ? [] : [{ name: localExtension, extension: { dataDir: localDirectory } }];
  const clusterAt = (address: Address, extensions: readonly object[] = local) => ({
    server: httpsUrl(address),
    'certificate-authority-data': base64(tls.ca),
    ...(extensions.length > 0 && { extensions }),
  });
  let alias = current;
  while (servers.some(({ name }) => name === alias)) alias += '-server';
  const clusters = servers.map(({ name, apiListen }) => ({
    name: localDirectory === undefined ? (name === current ? alias : name) : `${current}-${name}`,
    cluster: clusterAt(apiListen),
  }));
  const extension = { servers: clusters.map(({ cluster }) => cluster.server) };
  const fronted = front && {
    name: current,
    cluster: clusterAt(front, [{ name: serversExtension, extension }, ...local]),
  };
  return formatYaml({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': current,
    clusters: fronted === undefined ? clusters : [fronted, ...clusters],
    users: [
      {
        name: user,
        user: { 'client-certificate-data': base64(tls.cert), 'client-key-data': base64(tls.key) },
      },
    ],
    contexts: [
      { name: current, context: { cluster: (fronted ?? clusters[0]!).name, user } },
      ...clusters.map(({ name }) => ({ name, context: { cluster: name, user } })),
    ],
  });
}
