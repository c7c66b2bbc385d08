/** A node's registry settings, and the endpoints and credentials that they select for an image. */
import { isLoopback } from '../../../base/ip.ts';
import { latestOf, type Reloadable } from '../../../base/reloadable.ts';
import type { ExternalTls } from '../../../platform/http.ts';
import type { Keyring, RegistryCredentials } from '../runtime.ts';
import { dockerHub, type ImageReference } from './reference.ts';

export interface Registries {
  /** By the registry in an image's name, or `*` for all others. */
  readonly mirrors: ReadonlyMap<string, Mirror>;
  /** By `registryKey` of the host that is contacted, or `*` for all others. */
  readonly configs: ReadonlyMap<string, RegistryConfig>;
  /** Whether a registry that has mirrors is never contacted itself. */
  readonly skipsDefaultEndpoint: boolean;
}

export interface Mirror {
  /** URLs. A path replaces the API's root, /v2. */
  readonly endpoints: readonly string[];
  /** Returns the name of a repository at the endpoints. */
  readonly rewrite?: (repository: string) => string;
}

export interface RegistryConfig {
  readonly credentials?: RegistryCredentials;
  readonly tls?: Reloadable<RegistryTls>;
}

export type RegistryTls = Pick<ExternalTls, 'ca' | 'client' | 'isUnchecked'>;

export const noRegistries: Registries = {
  mirrors: new Map(),
  configs: new Map(),
  skipsDefaultEndpoint: false,
};

/** A place to request an image from. */
export interface Endpoint {
  /** The root of the API, such as `https://HOST/v2`. */
  readonly root: URL;
  /** The root to use instead if the server has no TLS. Only a registry on the loopback has one. */
  readonly plainRoot?: URL;
  readonly repository: string;
  /** For a mirror, the registry in the image's name. */
  readonly mirrored?: string;
}

const dockerHubApi = 'registry-1.docker.io';

/** Returns the one spelling of a host with an optional port. */
export function registryKey(host: string): string {
  const key = host.toLowerCase().replace(/:443$/, '');
  return key === dockerHubApi || key === 'index.docker.io' ? dockerHub : key;
}

export function isLoopbackRegistry(hostAndPort: string): boolean {
  return isLoopback(/^\[(::1)\](:|$)/.exec(hostAndPort)?.[1] ?? hostAndPort.split(':')[0]!);
}

/** Returns the root of the API at an endpoint, whose scheme defaults to https. Throws a TypeError if it is invalid. */
export function apiRootOf(endpoint: string): URL {
  const url = new URL(endpoint.includes('://') ? endpoint : `https://${endpoint}`);
  if (registryKey(url.host) === dockerHub) url.host = dockerHubApi;
  url.pathname = url.pathname.replace(/\/+$/, '') || '/v2';
  return url;
}

/** Returns the endpoints to try for an image, in order: its mirrors, and then its own registry. */
export function endpointsOf(
  registries: Registries,
  { registry, repository }: ImageReference,
): readonly Endpoint[] {
  const mirror = registries.mirrors.get(registryKey(registry)) ?? registries.mirrors.get('*');
  const mirrors = (mirror?.endpoints ?? []).flatMap((text): Endpoint[] => {
    const endpoint = endpointAt(text, mirror?.rewrite?.(repository) ?? repository);
    const isOwn = registryKey(endpoint.root.host) === registryKey(registry);
    const first = isOwn ? endpoint : { ...endpoint, mirrored: registry };
    // k3s takes a path for the whole root. containerd appends /v2 to it, as a reverse proxy usually needs.
    if (/\/v2(\/|$)/.test(first.root.pathname)) return [first];
    return [first, { ...first, ...endpointAt(`${text.replace(/\/+$/, '')}/v2`, first.repository) }];
  });
  if (mirrors.length > 0 && registries.skipsDefaultEndpoint) return mirrors;
  const own = endpointAt(registry, repository);
  const isListed = mirrors.some(
    (each) => each.mirrored === undefined && each.root.pathname === '/v2' && each.repository === repository,
  );
  return isListed ? mirrors : [...mirrors, own];
}

function endpointAt(text: string, repository: string): Endpoint {
  const root = apiRootOf(text);
  return { root, repository, ...(isLoopbackRegistry(text) && { plainRoot: apiRootOf(`http://${text}`) }) };
}

/**
 * Returns the credentials to try at `host`: those of the pod, and then the node's. A host never gets those of
 * another. The entry `*` applies to endpoints, but not to the targets of their redirects.
 */
export function credentialsAt(
  { configs }: Registries,
  keyring: Keyring | undefined,
  { root, plainRoot, repository }: Endpoint,
  host = root.host,
): readonly RegistryCredentials[] {
  const key = registryKey(host);
  const isEndpoint = host === root.host || host === plainRoot?.host;
  const node = (configs.get(key) ?? (isEndpoint ? configs.get('*') : undefined))?.credentials;
  return [...(keyring?.(key, repository) ?? []), ...(node === undefined ? [] : [node])];
}

/** Returns the TLS settings for `host`. A token service or a blob store without its own has the endpoint's. */
export function tlsAt({ configs }: Registries, { root }: Endpoint, host: string): RegistryConfig['tls'] {
  const tls =
    configs.get(registryKey(host))?.tls ?? (configs.get(registryKey(root.host)) ?? configs.get('*'))?.tls;
  return tls && latestOf(tls);
}
