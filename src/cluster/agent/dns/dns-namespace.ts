import { cmd, joinScripts } from '../../../linux/command-text.ts';
import { isIpv6, type AbsolutePath, type IpAddress } from '../../../linux/command-values.ts';
import { deleteFlows } from '../../../linux/conntrack.ts';
import { NetworkCommandError, type NetworkCommands } from '../../../linux/network-commands.ts';
import type { Logger } from '../../../platform/logger.ts';
import type { DnsLink } from './dns-link.ts';
import {
  dnsPort,
  dnsTable,
  failoverScript,
  hostTableScript,
  namespaceTableScript,
  parsePeers,
} from './dns-tables.ts';
import type { DnsNeighbors } from './dns-tables.ts';

/** The network namespace of a node's DNS server, and the rules that lead queries into it. */
export interface DnsNamespace {
  readonly address: IpAddress;
  readonly namespacePath: AbsolutePath;
  /** What the previous agent process has left in the kernel. It applies until the Nodes are known. */
  readonly inherited: DnsNeighbors;
  /** Sends queries to the local server if `isServing` and its sockets exist, and otherwise to the peers. */
  route(neighbors: DnsNeighbors, isServing: boolean): Promise<void>;
  restoreHostTable(): Promise<void>;
}

/** Creates or adopts the namespace. Queries go to the peers until the caller routes them to its server. */
export async function openDnsNamespace(
  logger: Logger,
  host: NetworkCommands,
  link: DnsLink,
): Promise<DnsNamespace> {
  const { nameserver, gateway, shared } = link;
  const { address, namespacePath } = await link.connect();
  const inside = host.inNamespace(namespacePath);
  const ruleset = await inside.run(['nft', cmd`list`, cmd`ruleset`]);
  const inherited = { peers: parsePeers(ruleset), remoteClients: [] };
  let applied = '';

  async function route(neighbors: DnsNeighbors, isServing: boolean): Promise<void> {
    const desired = JSON.stringify([neighbors, isServing]);
    if (desired === applied) return;
    const table = namespaceTableScript(link, neighbors, isServing);
    try {
      await inside.nft(joinScripts([table, failoverScript(link, neighbors, isServing)]));
    } catch (error) {
      if (!(error instanceof NetworkCommandError)) throw error;
      await inside.nft(table);
      logger.warn('failed to set up DNS failover, names will not resolve while this agent is stopped', {
        problem: error.message,
        remedy: 'install the kernel modules nft_socket, nft_dup_ipv4 and nft_dup_ipv6',
      });
    }
    applied = desired;
  }

  /** Flows that began without the table bypass it. If the namespace is new, the others may lead to its old address. */
  async function writeHostTable(isNew: boolean): Promise<void> {
    await host.nft(hostTableScript(link, address));
    const destinations = new Map([
      [nameserver, dnsPort],
      [shared.host, shared.port],
    ]);
    const searches = [...destinations].map(([ip, port]) => [
      cmd`--orig-dst=${ip}`,
      cmd`--orig-port-dst=${port}`,
      ...(isNew ? [] : [cmd`--reply-src=${ip}`]),
    ]);
    const problem = await deleteFlows(host, searches);
    if (problem !== undefined)
      logger.warn('failed to run conntrack, UDP flows may not reach cluster DNS', { problem });
  }

  await route(inherited, false);
  await inside.sysctl([
    [isIpv6(address) ? cmd`net/ipv6/conf/all/forwarding` : cmd`net/ipv4/ip_forward`, cmd`1`],
    // If no peer responds, a later SYN of the same connection can then reach the local server.
    [cmd`net/netfilter/nf_conntrack_tcp_timeout_syn_sent`, cmd`1`],
  ]);
  await writeHostTable(!ruleset.includes(dnsTable));
  // This gives hostNetwork pods a route. The scope keeps the host from choosing the address as a source.
  if (nameserver !== gateway) await host.ip([cmd`address replace ${nameserver} dev lo scope host`]);
  return { address, namespacePath, inherited, route, restoreHostTable: () => writeHostTable(false) };
}
