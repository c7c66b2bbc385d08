/**
 * The VXLAN device (RFC 7348) that carries pod traffic to nodes behind a router.
 *
 * The device learns nothing from the network. A route leads to the other node's pod gateway, a permanent
 * neighbor entry maps that gateway to a MAC address, and a forwarding entry maps the MAC address to the node.
 * MAC addresses are derived from node addresses, so nodes need not publish them.
 */

import { must } from '../../base/assert.ts';
import { fnv1a32 } from '../../base/hash.ts';
import { cmd, joinLines } from '../../linux/command-text.ts';
import {
  isIpv6,
  parseIpAddress,
  parseIpPrefix,
  parseMacAddress,
  parseName,
} from '../../linux/command-values.ts';
import type { IpAddress, IpPrefix, MacAddress, Name } from '../../linux/command-values.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import { AddressBlock } from './address-block.ts';

/** Linux's default port for VXLAN, which flannel and k3s also use. */
export const vxlanPort = 8472;
/** Differs from flannel's 1, because the kernel rejects a second device with the same identifier and port. */
export const networkIdentifier = 220;
/** The MTU of the pods' interfaces, and so the largest useful one. */
const ethernetMtu = 1500;

/** Another node's pod CIDR and address. */
export interface VxlanPeer {
  readonly podCidr: IpPrefix;
  readonly via: IpAddress;
}

export interface VxlanSettings {
  /** This node's address, from which it sends the encapsulated packets. */
  readonly local: IpAddress;
  /** This node's pod gateway. It is the source of the node's own packets, so that replies use the tunnel too. */
  readonly gateway: IpAddress;
  readonly peers: readonly VxlanPeer[];
}

/** The network to which a node's address belongs. */
export interface Underlay {
  readonly subnet: IpPrefix;
  /** The largest pod packet that fits into one packet of this network after encapsulation. */
  readonly tunnelMtu: number;
}

interface Link {
  readonly ifname: string;
  readonly mtu: number;
  readonly address?: string;
  readonly addr_info?: readonly { readonly local?: string; readonly prefixlen?: number }[];
}

export function vxlanDeviceOf(bridge: Name): Name {
  return must(parseName(`${bridge}-vx`));
}

/** The next hop of the route to a peer's pods. */
export function nextHopOf({ podCidr }: VxlanPeer): IpAddress {
  return new AddressBlock(podCidr).gateway;
}

/** Returns undefined if no interface has `address`. */
export async function findUnderlay(
  commands: NetworkCommands,
  address: IpAddress,
): Promise<Underlay | undefined> {
  const links = (await commands.ipJson(cmd`address`, cmd`show`, cmd`to`, address)) as readonly Link[];
  for (const { mtu, addr_info: addresses = [] } of links) {
    const own = addresses.find(({ local }) => parseIpAddress(local) === address);
    const subnet = parseIpPrefix(`${address}/${own?.prefixlen}`);
    if (subnet !== undefined) return { subnet, tunnelMtu: tunnelMtuOf(address, mtu) };
  }
  return undefined;
}

/** Creates or corrects the device, and makes `peers` its only neighbors. Idempotent. */
export async function applyVxlan(
  commands: NetworkCommands,
  device: Name,
  { local, gateway, peers }: VxlanSettings,
): Promise<void> {
  const mac = macOf(local);
  const mtu = (await findUnderlay(commands, local))?.tunnelMtu ?? tunnelMtuOf(local, ethernetMtu);
  const existing = await findDevice(commands, device);
  // The MAC address follows from the local address, which cannot be changed on an existing device.
  const isCurrent = existing?.address === mac;
  await commands.ip([
    ...(existing === undefined || isCurrent ? [] : [cmd`link delete ${device}`]),
    ...(isCurrent
      ? []
      : [
          cmd`link add name ${device} address ${mac} type vxlan id ${networkIdentifier} local ${local} dstport ${vxlanPort} nolearning`,
        ]),
    cmd`link set ${device} mtu ${mtu} up`,
    cmd`address replace ${gateway} dev ${device}${isIpv6(gateway) ? cmd` nodad` : cmd``}`,
  ]);
  const nextHops = new Map(peers.map((peer) => [nextHopOf(peer), macOf(peer.via)]));
  const neighbors = await commands.ipJson(
    cmd`neighbor`,
    cmd`show`,
    cmd`dev`,
    device,
    cmd`nud`,
    cmd`permanent`,
  );
  const staleNeighbors = (neighbors as readonly { dst: string }[])
    .flatMap(({ dst }) => parseIpAddress(dst) ?? [])
    .filter((address) => !nextHops.has(address));
  await commands.ip([
    ...staleNeighbors.map((address) => cmd`neighbor delete ${address} dev ${device}`),
    ...[...nextHops].map(
      ([hop, to]) => cmd`neighbor replace ${hop} lladdr ${to} dev ${device} nud permanent`,
    ),
  ]);
  const macs = new Set(nextHops.values());
  const entries = await commands.run(['bridge', cmd`fdb`, cmd`show`, cmd`dev`, device]);
  const staleMacs = entries
    .split('\n')
    .flatMap((line) => (line.includes(' dst ') ? (parseMacAddress(line.split(' ')[0]) ?? []) : []))
    .filter((each) => !macs.has(each));
  await commands.run(
    ['bridge', cmd`-batch`, cmd`-`],
    joinLines([
      ...staleMacs.map((each) => cmd`fdb delete ${each} dev ${device} self`),
      ...peers.map(({ via }) => cmd`fdb replace ${macOf(via)} dev ${device} dst ${via} self permanent`),
    ]),
  );
}

/** Deletes the device with its routes, which also closes the UDP port. Idempotent. */
export async function removeVxlan(commands: NetworkCommands, device: Name): Promise<void> {
  if ((await findDevice(commands, device)) !== undefined) await commands.ip([cmd`link delete ${device}`]);
}

async function findDevice(commands: NetworkCommands, device: Name): Promise<Link | undefined> {
  const links = await commands.ipJson(cmd`link`, cmd`show`, cmd`type`, cmd`vxlan`);
  return (links as readonly Link[]).find(({ ifname }) => ifname === device);
}

/** Subtracts the outer IP, UDP and VXLAN headers and the inner Ethernet header. */
function tunnelMtuOf(address: IpAddress, underlayMtu: number): number {
  return Math.min(underlayMtu, ethernetMtu) - (isIpv6(address) ? 70 : 50);
}

/** Returns a locally administered MAC address that contains an IPv4 address, or a hash of an IPv6 address. */
function macOf(address: IpAddress): MacAddress {
  const hash = fnv1a32(address);
  const bytes = isIpv6(address)
    ? [24, 16, 8, 0].map((shift) => (hash >>> shift) & 0xff)
    : address.split('.').map(Number);
  return must(parseMacAddress(`02:de:${bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':')}`));
}
