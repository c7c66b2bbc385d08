import { existsSync, readFileSync } from 'node:fs';

import { parseResolverFile } from '../../kubelet/pod/sandbox-config.ts';

const resolvedStub = '127.0.0.53';

/**
 * Returns the DNS servers that receive queries for names outside the cluster. The agent runs in the host's
 * network, so it can reach systemd-resolved's stub, which follows DHCP and per-link domains. The stub's own
 * upstream servers come last, as a fallback.
 */
export function upstreamServers(ownAddress: string, readServers = readNameServers): readonly string[] {
  const configured = readServers('/etc/resolv.conf');
  const fallback = configured.includes(resolvedStub) ? readServers('/run/systemd/resolve/resolv.conf') : [];
  return [...new Set([...configured, ...fallback])].filter((server) => server !== ownAddress);
}

function readNameServers(path: string): readonly string[] {
  return existsSync(path) ? parseResolverFile(readFileSync(path, 'utf8')).servers : [];
}
