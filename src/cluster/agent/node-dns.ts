/** Chooses the DNS server of a node's pods, and runs the built-in one. */

import { must } from '../../base/assert.ts';
import type { Informers } from '../../client/shared-informer.ts';
import { DnsServer } from '../../dns/dns-server.ts';
import { AddressBlock } from '../../kubelet/network/address-block.ts';
import type { BridgeNetwork } from '../../kubelet/network/bridge-network.ts';
import { DnsHealth } from '../../kubelet/node/dns-health.ts';
import type { ClusterDns } from '../../kubelet/pod/sandbox-config.ts';
import { cmd } from '../../linux/command-text.ts';
import { parseIpAddress, parseIpPrefix, type IpAddress } from '../../linux/command-values.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import { deleteTableScript } from '../../linux/nft-family.ts';
import type { Datagrams } from '../../platform/datagrams.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { domainOf, hasExternalCni } from '../cluster-network.ts';
import type { AgentSettings } from '../settings.ts';
import { bridgeLink, removeVethLink, vethLink } from './dns/dns-link.ts';
import { createDnsRecords } from './dns/dns-records.ts';
import { dnsPort, dnsTable } from './dns/dns-tables.ts';
import { NamespaceServer, type NamespaceServerOptions } from './dns/namespace-server.ts';

const bindRetryMillis = 2_000;
/**
 * Makes resolvers retry for at least 20 s, which outlasts the restart of a single node. musl reads the first timeout, as
 * the limit of all attempts together. glibc and Go read the last, as the limit of each, and 5 s is their default.
 */
const retryOptions = ['attempts:5', 'timeout:20', 'timeout:5'];
/** By convention, cluster DNS has the tenth address of the service CIDR. */
const dnsAddressIndex = 10;
/** The customary address of Kubernetes' NodeLocal DNSCache. */
const nodeLocalAddress = must(parseIpAddress('169.254.20.10'));

export interface DnsAdapters {
  /** If undefined, cluster DNS and the userspace proxy serve only TCP. */
  readonly datagrams: Datagrams | undefined;
  /** Returns the host's current DNS servers, except for `ownAddress`, on which the cluster DNS listens. */
  readonly upstreamDnsServers: (ownAddress: string) => readonly string[];
  /** Required on a node with nftables. */
  readonly socketsIn?: NamespaceServerOptions['socketsIn'];
}

type DnsSettings = Pick<AgentSettings, 'serviceCidr' | 'network'>;

interface DnsOptions extends DnsSettings, Pick<AgentSettings, 'podCidr' | 'clusterCidr' | 'nodeName'> {
  readonly informers: Informers;
  readonly nodeAddress: string;
}

export interface NodeDns {
  readonly dns?: ClusterDns;
  /** Absent if the operator runs the DNS server. */
  readonly dnsHealth?: DnsHealth;
  readonly tasks: readonly ((signal: AbortSignal) => Promise<void>)[];
}

/** Returns the DNS address that is the same for all nodes. */
function dnsAddressOf({ serviceCidr, network }: DnsSettings): IpAddress {
  return must(parseIpAddress(network?.clusterDns ?? new AddressBlock(serviceCidr).at(dnsAddressIndex)));
}

/**
 * Returns the address that a node with nftables assigns to itself for its DNS server, which therefore needs
 * neither the bridge nor a service proxy. Returns undefined if that server is disabled, or pods use their gateway.
 */
export function localDnsAddressOf(settings: DnsSettings): IpAddress | undefined {
  const { network = {} } = settings;
  if (network.disableCoredns === true) return undefined;
  if (network.clusterDns !== undefined) return dnsAddressOf(settings);
  if (!hasExternalCni(network)) return undefined;
  // Another proxy may drop the host's packets to an address of the service CIDR that no Service has.
  return network.disableKubeProxy === true ? nodeLocalAddress : dnsAddressOf(settings);
}

/** Starts the DNS server of a node with nftables. `pods` is undefined if the node has no bridge. */
export async function openPodNetworkDns(
  platform: Platform,
  { datagrams, upstreamDnsServers, socketsIn }: DnsAdapters,
  options: DnsOptions,
  host: Pick<NamespaceServerOptions, 'commands' | 'monitor' | 'nodes' | 'hasFailover'>,
  pods: BridgeNetwork | undefined,
): Promise<NodeDns & { readonly nameserver?: IpAddress }> {
  const { informers, network, nodeName, nodeAddress, podCidr, clusterCidr = podCidr } = options;
  const domain = domainOf(network);
  if (network?.disableCoredns === true)
    return { dns: { servers: [dnsAddressOf(options)], domain }, tasks: [] };
  const local = localDnsAddressOf(options);
  const link =
    pods === undefined
      ? vethLink(host.commands, must(local), parseIpAddress(nodeAddress), must(parseIpPrefix(clusterCidr)))
      : bridgeLink(pods, local);
  const { nameserver } = link;
  const records = createDnsRecords(platform, {
    informers,
    domain,
    serverAddress: nameserver,
    serviceAddress: (clusterIP) => clusterIP,
    upstream: () => upstreamDnsServers(nameserver),
  });
  const health = new DnsHealth(platform.logger);
  const server = new NamespaceServer(platform, {
    ...host,
    link,
    nodeName,
    domain,
    records,
    health,
    datagrams,
    socketsIn: must(socketsIn),
  });
  await server.prepare();
  return {
    nameserver,
    dns: { servers: [nameserver], domain, options: retryOptions },
    dnsHealth: health,
    tasks: [records.run, (signal) => server.run(signal)],
  };
}

/** Undoes `openPodNetworkDns`, except for a namespace on the bridge, which is removed with the bridge. */
export async function removePodNetworkDns(commands: NetworkCommands, settings: DnsSettings): Promise<void> {
  await commands.nft(deleteTableScript(dnsTable));
  if (hasExternalCni(settings.network)) await removeVethLink(commands);
  const local = localDnsAddressOf(settings);
  if (local !== undefined) await commands.ip([cmd`address flush dev lo to ${local}`]);
}

/** Starts the DNS server of a node with the userspace proxy, on port 53 of an address of the proxy. */
export async function openRelayedDns(
  platform: Platform,
  { datagrams, upstreamDnsServers }: DnsAdapters,
  options: DnsOptions & { readonly serviceAddress: (clusterIP: string) => string },
  pods: 'containerd' | 'loopback' | 'bridge',
): Promise<NodeDns> {
  const { informers, network, serviceAddress } = options;
  const [host, domain] = [serviceAddress(dnsAddressOf(options)), domainOf(network)];
  const dns = { servers: [host], domain, ...(pods === 'bridge' && { options: retryOptions }) };
  const dnsHealth = new DnsHealth(platform.logger);
  const unsupported = (cause: string): NodeDns => {
    dnsHealth.fail(`${cause}, so pods use the node's resolvers`, 'ClusterDNSNotSupported');
    return { dnsHealth, tasks: [] };
  };
  if (pods === 'containerd') return unsupported('the pods of containerd cannot reach the userspace proxy');
  if (network?.disableCoredns === true) return { dns, tasks: [] };
  const records = createDnsRecords(platform, {
    informers,
    domain,
    serverAddress: host,
    serviceAddress,
    upstream: () => upstreamDnsServers(host),
  });
  const listen = (): Promise<DnsServer | NetworkError> =>
    DnsServer.open(platform, {
      ...records,
      listen: { host, port: dnsPort },
      datagrams,
      sharesLoopback: pods === 'loopback',
    }).catch((error: unknown) => {
      if (error instanceof NetworkError) return error;
      throw error;
    });
  let server = await listen();
  if (server instanceof NetworkError && server.code === 'EACCES')
    return unsupported(`only root may bind port ${dnsPort}`);
  const serve = async (signal: AbortSignal): Promise<void> => {
    while (server instanceof NetworkError) {
      dnsHealth.fail(server.message);
      if (!(await platform.clock.sleep(bindRetryMillis, signal))) return;
      server = await listen();
    }
    dnsHealth.recover();
    await new Wakeup(platform.clock).wait(Infinity, signal);
    await server.close();
  };
  return { dns, dnsHealth, tasks: [records.run, serve] };
}
