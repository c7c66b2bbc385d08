import { readFileSync } from 'node:fs';

import { isLoopback, parseIp } from '../../base/ip.ts';
import { resolvedStub } from '../../dns/upstream.ts';
import { parseResolverFile, resolverLinesOf } from '../../kubelet/pod/sandbox-config.ts';
import { readTextFile } from '../files/input-file.ts';
import { usageError } from '../options.ts';

const keywords = ['nameserver', 'search', 'options', 'domain', 'sortlist'];

/**
 * Returns the DNS servers that receive queries for names outside the cluster. The agent runs in the host's
 * network, so it can reach systemd-resolved's stub, which follows DHCP and per-link domains. The stub's own
 * upstream servers come last, as a fallback. `file` replaces the host's files.
 */
export function upstreamServers(
  ownAddress: string,
  file: string | undefined,
  readServers = readNameServers,
): readonly string[] {
  const configured = readServers(file ?? '/etc/resolv.conf');
  const fallback =
    file === undefined && configured.includes(resolvedStub)
      ? readServers('/run/systemd/resolve/resolv.conf')
      : [];
  return [...new Set([...configured, ...fallback])].filter((server) => server !== ownAddress);
}

/** Validates the file of `--resolv-conf`, because resolvers skip invalid lines silently. @throws UserError */
export function checkResolverFile(path: string, warn: (warning: string) => void): void {
  const text = readTextFile('resolv-conf', path);
  for (const [index, [keyword = '', ...values]] of resolverLinesOf(text).entries()) {
    const place = `--resolv-conf ${path}:${index + 1}`;
    if (keyword !== '' && !keywords.includes(keyword))
      throw usageError(
        `invalid ${place}: expected a line in UTF-8 that starts with one of ${keywords.join(', ')}`,
      );
    if (keyword === 'nameserver' && parseIp(values.join(' ').replace(/%\S+$/, '')) === undefined)
      throw usageError(`invalid ${place}: expected one IP address after nameserver`);
    if (keyword === 'domain' || keyword === 'sortlist') warn(`${place}: ${keyword} is not passed to pods`);
  }
  const { servers } = parseResolverFile(text);
  if (servers.length === 0)
    warn(`--resolv-conf ${path} has no nameserver, so names outside the cluster do not resolve`);
  else if (servers.every(isLoopback))
    warn(`--resolv-conf ${path} has only loopback servers, which pods with dnsPolicy Default cannot reach`);
}

function readNameServers(path: string): readonly string[] {
  try {
    return parseResolverFile(readFileSync(path, 'utf8')).servers;
  } catch {
    // A DHCP client may be replacing the file. The caller reads it again.
    return [];
  }
}
