/** The ConfigMap that adds names and forwarding rules to the built-in DNS server. */

import { parseIp } from '../../base/ip.ts';
import type { ConfigMap } from '../types/core.ts';

export const dnsConfigMap = { namespace: 'kube-system', name: 'drydock-dns' } as const;

/** Each domain has its own cache and health checks. */
const forwardedDomainsMax = 64;

interface Server {
  readonly host: string;
  readonly port: number;
}

/** Names are in lower case, without a final dot. Those of `hosts` may begin with `*.`. */
export interface DnsSettings {
  readonly hosts: Map<string, Set<string>>;
  /** The domains above the names of `hosts`. */
  readonly parents: Set<string>;
  readonly forward: Map<string, readonly Server[]>;
  /** The keys and lines that are ignored, with the reasons. */
  readonly problems: string[];
}

/** Adds a line to the settings, or returns why it is invalid. */
type LineReader = (words: readonly string[], settings: DnsSettings) => string | undefined;

const readHost: LineReader = ([address = '', ...names], { hosts, parents }) => {
  const domains = names.map((name) => name.replace(/^\*\./, ''));
  if (parseIp(address) === undefined || names.length === 0 || !domains.every(isName))
    return 'expected an IP address and its names, such as "192.0.2.7 nas.example.com"';
  for (const name of names) hosts.getOrInsertComputed(name, () => new Set<string>()).add(address);
  for (const parent of names.flatMap((name) => domainsOf(name).slice(1))) parents.add(parent);
  return undefined;
};

const readForward: LineReader = ([domain = '', ...words], { forward }) => {
  const servers = words.flatMap((word) => parseServer(word) ?? []);
  if (!isName(domain) || words.length === 0 || servers.length < words.length)
    return 'expected a domain and its servers, such as "example.com 192.0.2.1 192.0.2.2:5353"';
  if (forward.has(domain)) return 'the domain is already forwarded';
  if (forward.size === forwardedDomainsMax) return `at most ${forwardedDomainsMax} domains can be forwarded`;
  forward.set(domain, servers);
  return undefined;
};

const readers = { hosts: readHost, forward: readForward };

/** Skips invalid lines, so that one of them does not take the other names away. */
export function parseDnsSettings({
  data,
  binaryData,
}: Pick<ConfigMap, 'data' | 'binaryData'> = {}): DnsSettings {
  const problems = [
    ...Object.keys(data ?? {})
      .filter((key) => !Object.hasOwn(readers, key))
      .map((key) => `the key ${key} is ignored: expected hosts or forward`),
    ...Object.keys(binaryData ?? {}).map((key) => `the key ${key} is ignored: expected text in UTF-8`),
  ];
  const settings: DnsSettings = { hosts: new Map(), parents: new Set(), forward: new Map(), problems };
  for (const [key, read] of Object.entries(readers)) {
    for (const [index, line] of (data?.[key] ?? '').split(/\r\n?|\n/).entries()) {
      // Only after a space does # begin a comment, because dnsmasq's notation for a port must not be cut off.
      const text = line.replace(/(^|\s)#.*/, '').toLowerCase();
      const words = text.match(/\S+/g)?.map((word) => word.replace(/\.$/, ''));
      const problem = words && read(words, settings);
      if (problem) problems.push(`line ${index + 1} of ${key} is ignored: ${problem}`);
    }
  }
  return settings;
}

/** Returns the name and the domains above it, in lower case, the longest first. */
export function domainsOf(name: string): readonly string[] {
  const labels = name.toLowerCase().split('.');
  return labels.map((_, index) => labels.slice(index).join('.'));
}

function isName(text: string): boolean {
  return text.length <= 253 && /^([\w-]{1,63}\.)*[\w-]{1,63}$/.test(text) && !/^[\d.]+$/.test(text);
}

function parseServer(text: string): Server | undefined {
  const [, host = text, digits = '53'] = /^\[(.+)\]:(\d+)$/.exec(text) ?? /^([^:]+):(\d+)$/.exec(text) ?? [];
  const port = Number(digits);
  return parseIp(host) !== undefined && port > 0 && port < 65_536 ? { host, port } : undefined;
}
