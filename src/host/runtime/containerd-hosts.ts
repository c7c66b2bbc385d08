/** Translates the node's registry settings to the `hosts.toml` files of containerd. */
import { join } from 'node:path';

import {
  endpointsOf,
  tlsAt,
  type Endpoint,
  type Registries,
} from '../../kubelet/runtime/images/registries.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';

/** The host name that stands for every registry that has no entry. */
const anyRegistry = 'any.invalid';

/**
 * Replaces the contents of `directory`, which containerd's `config_path` must name. Credentials are not written,
 * because each pull request carries them. Certificates are written again when they are reloaded. Returns whether
 * there is any setting.
 */
export function writeContainerdHosts(directory: string, registries: Registries): boolean {
  removeTreeSync(directory);
  for (const { tls } of registries.configs.values())
    tls?.updates?.subscribe(() => writeHosts(directory, registries));
  return writeHosts(directory, registries);
}

function writeHosts(directory: string, registries: Registries): boolean {
  const { mirrors, configs } = registries;
  const names = new Set([
    ...mirrors.keys(),
    ...[...configs].flatMap(([name, { tls }]) => (tls ? [name] : [])),
  ]);
  for (const name of names) {
    const own = join(directory, name === '*' ? '_default' : name);
    const registry = name === '*' ? anyRegistry : name;
    const endpoints = endpointsOf(registries, { registry, repository: '', version: '', name: '' });
    const tables = endpoints.map((endpoint, i) => ({
      url: JSON.stringify(rootFor(registries, endpoint).href),
      lines: settingsOf(registries, endpoint, join(own, String(i))),
    }));
    // containerd tries the host tables in order, and then the top level, which defaults to the registry itself.
    const last = tables.pop()!;
    const isImplicit = endpoints.at(-1)!.root.host === anyRegistry;
    const lines = [
      ...(isImplicit ? [] : [`server = ${last.url}`]),
      ...last.lines,
      // containerd 1.6 rejects a file without this table.
      '[host]',
      ...tables.flatMap((table) => [`[host.${table.url}]`, ...table.lines]),
    ];
    writeFileAtomically(join(own, 'hosts.toml'), `${lines.join('\n')}\n`);
  }
  return names.size > 0;
}

/** A registry on the loopback is taken to use plain HTTP, as in k3s, unless it has TLS settings. */
function rootFor(registries: Registries, endpoint: Endpoint): URL {
  const { root, plainRoot = root } = endpoint;
  return tlsAt(registries, endpoint, root.host) === undefined ? plainRoot : root;
}

/** Writes an endpoint's certificates to files that begin with `prefix`, and returns its lines of TOML. */
function settingsOf(registries: Registries, endpoint: Endpoint, prefix: string): readonly string[] {
  const { ca = '', client, isUnchecked = false } = tlsAt(registries, endpoint, endpoint.root.host) ?? {};
  const file = (suffix: string, pem: string): string => {
    writeFileAtomically(prefix + suffix, pem);
    return JSON.stringify(prefix + suffix);
  };
  return [
    'capabilities = ["pull", "resolve"]',
    ...(endpoint.root.pathname === '/v2' ? [] : ['override_path = true']),
    ...(ca === '' ? [] : [`ca = ${file('-ca.pem', ca)}`]),
    ...(client === undefined ? [] : [`client = ${file('-client.pem', `${client.cert}\n${client.key}`)}`]),
    ...(isUnchecked ? ['skip_verify = true'] : []),
  ];
}
