/** Chooses the proxy for a request, by the rules of Go's net/http, which Kubernetes and containerd use. */
import { BlockList, isIP } from 'node:net';

import { NetworkError } from '../../errors.ts';
import type { HttpRequestOptions } from '../../http.ts';
import { isUnixSocket, type Address } from '../../network.ts';

const proxySchemes = new Set(['http:', 'https:', 'socks5:', 'socks5h:']);

/** The destinations that never use the environment's proxy, in the syntax of NO_PROXY. */
const alwaysDirect = new Set(['localhost', '127.0.0.0/8', '::1', '.svc', '.cluster.local']);

/** Makes this process reach the networks in each comma-separated list directly, whatever NO_PROXY contains. */
export function excludeFromProxy(cidrLists: readonly (string | undefined)[]): void {
  for (const cidr of cidrLists.join(',').split(',')) alwaysDirect.add(cidr);
}

export function hasEnvironmentProxy(): boolean {
  return ['HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy'].some((name) => process.env[name]);
}

/** Returns the proxy for a request, or undefined to connect directly. @throws NetworkError */
export function selectProxy(
  address: Address,
  { proxy, tls }: Pick<HttpRequestOptions, 'proxy' | 'tls'>,
  environment = process.env,
): URL | undefined {
  if (proxy === undefined || isUnixSocket(address)) return undefined;
  if (proxy !== 'environment') return parseProxyUrl('proxy URL', proxy);
  const variable = (name: string): string => environment[name] || environment[name.toLowerCase()] || '';
  const name = tls === 'none' ? 'HTTP_PROXY' : 'HTTPS_PROXY';
  if (variable(name) === '') return undefined;
  const direct = [
    ...alwaysDirect,
    ...variable('NO_PROXY')
      .toLowerCase()
      .split(/[,\s]+/),
  ];
  return direct.some((entry) => matches(entry, address)) ? undefined : parseProxyUrl(name, variable(name));
}

/** Parses a proxy's URL, whose scheme defaults to http. `source` names it in errors. @throws NetworkError */
export function parseProxyUrl(source: string, text: string): URL {
  const full = text.includes('://') ? text : `http://${text}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  if (url !== undefined && url.hostname !== '' && proxySchemes.has(url.protocol)) return url;
  const shown = text.replace(/^(\w+:\/\/)?.*@/s, '$1***@');
  throw new NetworkError(
    'EOTHER',
    `invalid ${source} "${shown}": expected a URL such as http://HOST:PORT, with the scheme http, https or socks5`,
  );
}

function matches(entry: string, { host, port }: Address): boolean {
  if (entry === '*') return true;
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (bits !== undefined) return contains(network, Number(bits), host);
  const [, name = entry, onlyPort] =
    /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
  if (name === '' || (onlyPort !== undefined && Number(onlyPort) !== port)) return false;
  if (isIP(name) !== 0) return contains(name, isIP(name) === 4 ? 32 : 128, host);
  if (isIP(host) !== 0) return false;
  // `example.com` also matches its subdomains. `.example.com` and `*.example.com` match only those.
  const domain = name.replace(/^\*\./, '.');
  const target = host.toLowerCase().replace(/\.$/, '');
  return domain.startsWith('.') ? target.endsWith(domain) : `.${target}`.endsWith(`.${domain}`);
}

function contains(network: string, bits: number, host: string): boolean {
  const version = isIP(network);
  if (version === 0 || isIP(host) !== version || bits > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(network, bits, family);
  return list.check(host, family);
}
