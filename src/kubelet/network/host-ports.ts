/** Forwards ports of the node to pods, through the two maps of the bridge's nftables table. */

import { must } from '../../base/assert.ts';
import { cmd, joinLines, joinScripts, joinValues, protocolKeywords } from '../../linux/command-text.ts';
import type { CommandText, CommandValue } from '../../linux/command-text.ts';
import { parseIpAddress, parseName, parsePort, parseProtocol } from '../../linux/command-values.ts';
import type { IpAddress, Name, Port, Protocol } from '../../linux/command-values.ts';
import { deleteFlows } from '../../linux/conntrack.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import { familyOf } from '../../linux/nft-family.ts';
import type { Skip } from '../../linux/skipped-values.ts';
import type { HostPort } from '../runtime/runtime.ts';
import type { AddressBlock } from './address-block.ts';
import { bridgeTable } from './bridge-table.ts';

export interface ParsedHostPort {
  readonly protocol: Protocol;
  /** Undefined means every address of the node except the loopback addresses. */
  readonly hostIP: IpAddress | undefined;
  readonly hostPort: Port;
  readonly containerPort: Port;
}

/** Identifies a pod on a bridge. `host` is its host number in each address block. */
export interface PodOnBridge {
  readonly bridge: Name;
  readonly blocks: readonly AddressBlock[];
  readonly host: number;
}

/** Returns the valid ports and reports the others. */
export function parseHostPorts(ports: readonly HostPort[], skip: Skip): readonly ParsedHostPort[] {
  return ports.flatMap((port) => parseHostPort(port, skip) ?? []);
}

function parseHostPort(port: HostPort, skip: Skip): ParsedHostPort | undefined {
  const protocol = parseProtocol(port.protocol);
  if (protocol === undefined) return skip('protocol', port.protocol, 'not TCP, UDP or SCTP');
  const hostPort = parsePort(port.hostPort);
  if (hostPort === undefined) return skip('hostPort', port.hostPort, 'not a port');
  const containerPort = parsePort(port.containerPort);
  if (containerPort === undefined) return skip('containerPort', port.containerPort, 'not a port');
  const ip = parseIpAddress(port.hostIP || '0.0.0.0');
  if (ip === undefined) return skip('hostIP', port.hostIP, 'not an IP address');
  return { protocol, hostIP: ip === '0.0.0.0' || ip === '::' ? undefined : ip, hostPort, containerPort };
}

export async function openHostPorts(
  commands: NetworkCommands,
  { bridge, blocks, host }: PodOnBridge,
  ports: readonly ParsedHostPort[],
): Promise<void> {
  if (ports.length === 0) return;
  // The table is written again so that its protect-loopback chain exists before route_localnet is set.
  const tables = blocks.map((block) => bridgeTable(bridge, block));
  await commands.nft(joinScripts([...tables, hostPortsScript({ bridge, blocks, host }, ports)]));
  await routeLoopbackPorts(commands, bridge, ports);
}

/** Lets host ports on loopback addresses reach their pods. The bridge's table must exist. */
export async function routeLoopbackPorts(
  commands: NetworkCommands,
  bridge: Name,
  ports: readonly ParsedHostPort[],
): Promise<void> {
  if (ports.some(({ hostIP }) => hostIP?.startsWith('127.'))) {
    await commands.sysctl([[cmd`net/ipv4/conf/${bridge}/route_localnet`, cmd`1`]]);
  }
}

/**
 * Deletes the UDP flows to ports that have just been opened, because a client that keeps sending would never reach
 * the pod. Returns the error message if conntrack cannot be run.
 */
export function deleteHostPortFlows(
  commands: NetworkCommands,
  blocks: readonly AddressBlock[],
  ports: readonly ParsedHostPort[],
): Promise<string | undefined> {
  const families = blocks.map(({ family }) => [cmd`--family`, family === 'IPv6' ? cmd`ipv6` : cmd`ipv4`]);
  const searches = ports
    .filter(({ protocol }) => protocol === 'UDP')
    .flatMap(({ hostIP, hostPort }) =>
      (hostIP === undefined ? families : [[cmd`--orig-dst`, hostIP]]).map((filter) => [
        ...filter,
        cmd`--orig-port-dst`,
        cmd`${hostPort}`,
      ]),
    );
  return deleteFlows(commands, searches);
}

/** Returns the script that adds a pod's ports to the maps. */
export function hostPortsScript(
  { bridge, blocks, host }: PodOnBridge,
  ports: readonly ParsedHostPort[],
): CommandText {
  return joinLines(
    blocks.flatMap((block) => ports.flatMap((port) => elementOf(bridge, block.at(host), port) ?? [])),
  );
}

/** Removes every map element and UDP flow that leads to the pod, whose address may be reused. */
export async function closeHostPorts(
  commands: NetworkCommands,
  { bridge, blocks, host }: PodOnBridge,
): Promise<void> {
  const removals: CommandText[] = [];
  for (const block of blocks) {
    const { table } = familyOf(block.cidr);
    for (const map of [cmd`host-ports`, cmd`host-ip-ports`]) {
      const listed = await commands.run(['nft', cmd`--json`, cmd`list`, cmd`map`, table, bridge, map]);
      for (const key of keysLeadingTo(block.at(host), listed)) {
        removals.push(cmd`delete element ${table} ${bridge} ${map} { ${joinValues(key, ' . ')} }`);
      }
    }
  }
  if (removals.length > 0) await commands.nft(joinLines(removals));
  await deleteFlows(
    commands,
    blocks.map((block) => [cmd`--reply-src`, block.at(host)]),
  );
}

/**
 * Returns the command that maps the port, or undefined if the port is bound to an address of the other
 * family.
 */
function elementOf(bridge: Name, podIP: IpAddress, port: ParsedHostPort): CommandText | undefined {
  const { protocol, hostIP, hostPort, containerPort } = port;
  const family = familyOf(podIP);
  const mapping = cmd`${protocolKeywords[protocol]} . ${hostPort} : ${podIP} . ${containerPort}`;
  if (hostIP === undefined) return cmd`add element ${family.table} ${bridge} host-ports { ${mapping} }`;
  if (familyOf(hostIP) !== family) return undefined;
  return cmd`add element ${family.table} ${bridge} host-ip-ports { ${hostIP} . ${mapping} }`;
}

/**
 * Returns the keys of the map elements that forward to `podIP`. `listed` is the output of `nft --json list
 * map`. A key consists of an optional address, a protocol and a port.
 */
function keysLeadingTo(podIP: IpAddress, listed: string): readonly (readonly CommandValue[])[] {
  const { nftables } = JSON.parse(listed) as { nftables: readonly { map?: ListedMap }[] };
  const parse = (part: string | number): CommandValue =>
    typeof part === 'number'
      ? part
      : must(parseIpAddress(part) ?? parseName(part), () => `nft listed the key ${part}`);
  return nftables
    .flatMap(({ map }) => map?.elem ?? [])
    .filter(([, to]) => parseIpAddress(to.concat[0]) === podIP)
    .map(([from]) => from.concat.map(parse));
}

interface ListedMap {
  readonly elem?: readonly (readonly [from: Concatenation, to: Concatenation])[];
}

interface Concatenation {
  readonly concat: readonly (string | number)[];
}
