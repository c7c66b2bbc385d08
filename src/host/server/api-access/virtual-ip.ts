/** A virtual IP: an address on the servers' subnet that one of them assigns to its interface. */

import { networkInterfaces } from 'node:os';

import {
  hostPrefixOf,
  parseIpAddress,
  parseIpPrefix,
  parseName,
  prefixContains,
  type IpAddress,
  type Name,
} from '../../../linux/command-values.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';

export interface VirtualIp {
  readonly address: IpAddress;
  readonly device: Name;
}

/** Like `locateVirtualIp`, but also checks how the server runs. */
export function locateForServer(
  { bindHost = '' }: Pick<ServerConfig, 'bindHost'>,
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

function toInteger(ipv4: string): number {
  return ipv4.split('.').reduce((sum, byte) => (sum << 8) | Number(byte), 0);
}
