/** A virtual IP: an address on the servers' subnet that the holder of a Lease assigns to its interface. */

import { networkInterfaces } from 'node:os';

import { stalledHeader } from '../../../api/meta/store-members.ts';
import type { Lease } from '../../../api/types/coordination.ts';
import type { ApiClient } from '../../../client/api-client.ts';
import { tryHttpGet } from '../../../client/http-get.ts';
import { fetchMemberStatus } from '../../../cluster/server/member-status.ts';
import { AddressHolder, type PeerReport } from '../../../cluster/virtual-ip/address-holder.ts';
import { leaseNamespace } from '../../../cluster/virtual-ip/address-lease.ts';
import { cmd } from '../../../linux/command-text.ts';
import {
  hostPrefixOf,
  parseIpAddress,
  parseIpPrefix,
  parseName,
  prefixContains,
  type IpAddress,
  type Name,
} from '../../../linux/command-values.ts';
import { NetworkCommandError, NetworkCommands } from '../../../linux/network-commands.ts';
import { ProcessError } from '../../../platform/errors.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import { serversOf, type ApiAccess } from './api-access.ts';
import { probeHolder } from './probe-holder.ts';

const apiLeaseName = 'drydock-virtual-ip';
/** The kernel keeps forwarding to Services while the server hangs, so their addresses can stay for longer. */
const lifetimesSeconds = { api: 5, pool: 10 };
const peerOptions = { tls: 'mutual', timeoutMillis: 1000, isShared: true } as const;
/** How long a failed command is reported. This server does not try again while another one has the address. */
const reportedMillis = 5 * 60_000;

export interface VirtualIp {
  readonly address: IpAddress;
  readonly device: Name;
}

export interface HoldingServer {
  readonly client: ApiClient;
  readonly config: ServerConfig;
  readonly access: () => ApiAccess;
  readonly readCa: () => string;
}

/** Like `locateVirtualIp`, but also checks how the server runs. */
export function locateForServer(
  { bindHost = '' }: ServerConfig,
  text: string,
  interfaces = networkInterfaces(),
): VirtualIp | string {
  if (process.getuid?.() !== 0) return 'the server does not run as root';
  if (!['0.0.0.0', '::'].includes(bindHost)) return '--bind-address excludes it';
  return locateVirtualIp(text, interfaces);
}

/** Finds the interface that can have `text` as a virtual IP, or returns the reason that there is none. */
export function locateVirtualIp(text: string, interfaces = networkInterfaces()): VirtualIp | string {
  const address = parseIpAddress(text)!;
  const subnets = Object.entries(interfaces).flatMap(([name, assigned = []]) =>
    assigned.flatMap(({ address: own, cidr, family, internal, netmask }) => {
      // An address label has the form DEVICE:SUFFIX.
      const device = parseName(name.split(':')[0]);
      const prefix = parseIpPrefix(cidr);
      const isSubnet = family === 'IPv4' && !internal && prefix?.endsWith('/32') === false;
      return isSubnet && device !== undefined ? [{ device, prefix, own, netmask }] : [];
    }),
  );
  if (subnets.some(({ own }) => own === address)) return 'it is already an address of this host';
  const subnet = subnets.find(({ prefix }) => prefixContains(prefix, hostPrefixOf(address)));
  if (subnet === undefined)
    return `it is not in a subnet of this host (${subnets.map(({ prefix }) => prefix).join(', ') || 'none'})`;
  const hostBits = ~toInteger(subnet.netmask);
  if ([0, hostBits].includes(toInteger(address) & hostBits))
    return `it is the network or broadcast address of ${subnet.prefix}`;
  return { address, device: subnet.device };
}

function isAssigned(address: IpAddress): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((each) => each.address === address));
}

function toInteger(ipv4: string): number {
  return ipv4.split('.').reduce((sum, byte) => (sum << 8) | Number(byte), 0);
}

/** Competes for a virtual IP with this host's interface, until `signal` aborts. */
export async function runVirtualIp(
  platform: Platform,
  { client, config, access, readCa }: HoldingServer,
  { address, device, isOfApi, isPreferred }: VirtualIp & { isOfApi: boolean; isPreferred: () => boolean },
  signal: AbortSignal,
): Promise<void> {
  const { logger } = platform;
  const leaseName = isOfApi ? apiLeaseName : `${apiLeaseName}-${address}`;
  const lifetimeSeconds = lifetimesSeconds[isOfApi ? 'api' : 'pool'];
  const commands = new NetworkCommands(platform);
  const prefix = hostPrefixOf(address);
  // With link scope, the kernel never chooses the address as the source of routed traffic, but does choose it as
  // the sender of an ARP request for the address itself.
  const assign = cmd`address replace ${prefix} dev ${device} scope link valid_lft ${lifetimeSeconds} preferred_lft ${lifetimeSeconds}`;
  // Node has no raw sockets. Probing this entry makes the kernel broadcast the gratuitous ARP requests instead.
  const announce = cmd`neighbor replace ${address} dev ${device} lladdr ff:ff:ff:ff:ff:ff nud probe`;
  // Unlike `delete`, `flush` succeeds if there is nothing to remove.
  const remove = [
    cmd`neighbor flush to ${address} dev ${device} nud all`,
    cmd`address flush dev ${device} to ${prefix} scope link`,
  ];
  const object = `${address} on ${device}`;
  const attempt = async (lines: Parameters<NetworkCommands['ip']>[0]): Promise<boolean> => {
    try {
      await commands.ip(lines);
      // A removal follows every failed assignment, so its success proves nothing.
      if (lines !== remove) platform.lastingErrors?.clear('virtual-ip', object);
      return true;
    } catch (error) {
      if (!(error instanceof NetworkCommandError || error instanceof ProcessError)) throw error;
      platform.lastingErrors?.publish({
        component: 'virtual-ip',
        object,
        cause: error.message,
        isImmediate: true,
        lifetimeMillis: reportedMillis,
      });
      logger.warn('failed to configure the virtual IP', { address, device, problem: error.message });
      return false;
    }
  };
  const queryPeer = async ({ apiListen }: { readonly apiListen: Address }): Promise<PeerReport> => {
    const path = `/apis/coordination.k8s.io/v1/namespaces/${leaseNamespace}/leases/${leaseName}?resourceVersion=0`;
    const response = await tryHttpGet(platform, apiListen, path, peerOptions);
    if (response !== undefined)
      return response.status === 200 ? (JSON.parse(response.text) as Lease) : 'no-lease';
    return (await probeHolder(apiListen, readCa())) === 'none' ? 'silent' : 'no-lease';
  };
  await new AddressHolder(platform, client, {
    address,
    leaseName,
    lifetimeSeconds,
    isPreferred,
    async isStalled(name) {
      const server = serversOf(access(), config).find((each) => each.name === name);
      const response = server && (await tryHttpGet(platform, server.apiListen, '/version', peerOptions));
      return response?.headers[stalledHeader] !== undefined;
    },
    assign: () => attempt([assign, announce]),
    remove: () => attempt(remove),
    isAssigned: () => isAssigned(address),
    probe: () => probeHolder({ host: address, port: config.apiListen.port }, readCa()),
    surveyPeers: () => Promise.all(serversOf(access(), config).slice(1).map(queryPeer)),
    async isStoreLeader() {
      const member = await fetchMemberStatus(platform, config.apiListen);
      return member !== undefined && member.leader === member.memberId;
    },
  }).run(signal);
  platform.lastingErrors?.clear('virtual-ip', object);
}
