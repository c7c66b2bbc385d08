import { decodeUtf8 } from '../../base/bytes.ts';
import { isLoopback } from '../../base/ip.ts';
import type { Disk } from '../../platform/disk.ts';
import { parseResolverFile } from '../pod/sandbox-config.ts';
import type { HostResolver } from '../pod/sandbox-config.ts';
import { readFileIfExists } from '../runtime/files.ts';
import { RuntimeError } from '../runtime/runtime.ts';

const hostFile = '/etc/resolv.conf';
/** Lists the servers that systemd-resolved forwards to. */
const upstreamFile = '/run/systemd/resolve/resolv.conf';

/**
 * Reads the node's DNS settings. A pod with its own network cannot reach a resolver on the host's loopback
 * interface, such as systemd-resolved's stub, so this also finds the servers behind that stub. A `file`
 * replaces the node's settings, and must exist.
 */
export async function readHostResolver(disk: Disk, file?: string): Promise<HostResolver> {
  const read = async (path: string): Promise<HostResolver['hostDns']> => {
    const bytes = await readFileIfExists(disk, path);
    if (bytes === undefined && path === file)
      throw new RuntimeError('StartFailed', `the resolver file ${file} does not exist`);
    return parseResolverFile(bytes === undefined ? '' : decodeUtf8(bytes));
  };
  const written = await read(file ?? hostFile);
  const hostDns = withoutRootSearch(written);
  if (file !== undefined) return { hostDns, differsFromFile: true };
  const host = { hostDns, differsFromFile: written.searches.includes('.') };
  if (hostDns.servers.length === 0 || !hostDns.servers.every(isLoopback)) return host;
  const upstreamDns = withoutRootSearch(await read(upstreamFile));
  return upstreamDns.servers.every(isLoopback) ? host : { ...host, upstreamDns };
}

/** Removes systemd-resolved's `search .` and trailing dots, as Kubernetes does, because musl's lookups fail on them. */
function withoutRootSearch(dns: HostResolver['hostDns']): HostResolver['hostDns'] {
  const searches = dns.searches.map((domain) => domain.replace(/\.$/, ''));
  return { ...dns, searches: searches.filter((domain) => domain !== '') };
}
