import { cmd, joinLines, joinScripts, joinValues } from '../../linux/command-text.ts';
import type { CommandText, CommandValue } from '../../linux/command-text.ts';
import { hostPrefixOf, parseIpAddress, parseIpPrefix } from '../../linux/command-values.ts';
import type { IpAddress, IpPrefix, Name } from '../../linux/command-values.ts';
import { NetworkCommandError } from '../../linux/network-commands.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import { familyOf } from '../../linux/nft-family.ts';
import type { IpFamily } from '../../api/formats/ip.ts';
import type { AddressBlock } from './address-block.ts';
import { bridgeTable } from './bridge-table.ts';
import { applyVxlan, nextHopOf, removeVxlan, vxlanDeviceOf } from './vxlan.ts';

/** The protocol number that distinguishes routes to other nodes from the host's other routes. */
export const routeProtocol = 220;

/** The pod CIDR of another node, and that node's address. */
export interface NodeRoute {
  readonly podCidr: IpPrefix;
  readonly via: IpAddress;
  /** This node's address, if the route uses VXLAN. All such routes of a node must have the same one. */
  readonly tunnelFrom?: IpAddress;
}

/**
 * Makes `routes` the kernel's routes to other nodes, with the VXLAN device and the nftables sets that they
 * need. A route that the kernel rejects does not affect the others. Returns the errors by pod CIDR.
 */
export async function applyNodeRoutes(
  commands: NetworkCommands,
  bridge: Name,
  blocks: readonly AddressBlock[],
  routes: readonly NodeRoute[],
  hasTable: boolean,
): Promise<ReadonlyMap<IpPrefix, string>> {
  const device = vxlanDeviceOf(bridge);
  const routesOf = ({ cidr }: AddressBlock): readonly NodeRoute[] =>
    routes.filter(({ podCidr }) => familyOf(podCidr) === familyOf(cidr));
  const problems = new Map<IpPrefix, string>();
  if (routes.every(({ tunnelFrom }) => tunnelFrom === undefined)) await removeVxlan(commands, device);
  for (const block of blocks) {
    const desired = routesOf(block);
    const peers = desired.filter(({ tunnelFrom }) => tunnelFrom !== undefined);
    const local = peers[0]?.tunnelFrom;
    try {
      if (local !== undefined) await applyVxlan(commands, device, { local, gateway: block.gateway, peers });
    } catch (error) {
      if (!(error instanceof NetworkCommandError)) throw error;
      for (const { podCidr } of peers)
        problems.set(podCidr, `failed to set up VXLAN: ${error.stderr.trim()}`);
    }
    for (const [podCidr, problem] of await replaceRoutes(commands, block.family, device, desired)) {
      problems.getOrInsert(podCidr, problem);
    }
    if (!hasTable) continue;
    // Writing the table again restores the protection of the loopback addresses if the ruleset was flushed.
    await commands.nft(
      joinScripts([bridgeTable(bridge, block), setsScript(bridge, block, desired, problems)]),
    );
  }
  return problems;
}

/**
 * Fills the sets of the bridge's table. Pods keep their address towards other pods and towards nodes on this
 * subnet. Traffic to a node behind a router is masqueraded, because the router does not know pod addresses.
 */
function setsScript(
  bridge: Name,
  { cidr }: AddressBlock,
  routes: readonly NodeRoute[],
  problems: ReadonlyMap<IpPrefix, string>,
): CommandText {
  const fill = (name: CommandText, elements: readonly CommandValue[]): readonly CommandText[] => {
    const set = cmd`${familyOf(cidr).table} ${bridge} ${name}`;
    const add = elements.length === 0 ? [] : [cmd`add element ${set} { ${joinValues(elements, ', ')} }`];
    return [cmd`flush set ${set}`, ...add];
  };
  const unmasqueraded = routes.flatMap(({ podCidr, via, tunnelFrom }) =>
    tunnelFrom === undefined && !problems.has(podCidr) ? [podCidr, via] : [podCidr],
  );
  const tunnels = routes.flatMap(({ via, tunnelFrom }) =>
    tunnelFrom === undefined ? [] : [cmd`${via} . ${tunnelFrom}`],
  );
  return joinLines([...fill(cmd`cluster`, [cidr, ...unmasqueraded]), ...fill(cmd`tunnels`, tunnels)]);
}

/** Makes `desired` the kernel's routes to other nodes in one family. Returns the errors by pod CIDR. */
async function replaceRoutes(
  commands: NetworkCommands,
  family: IpFamily,
  tunnel: Name,
  desired: readonly NodeRoute[],
): Promise<ReadonlyMap<IpPrefix, string>> {
  const flag = family === 'IPv4' ? cmd`-4` : cmd`-6`;
  const listed = await commands.ipJson(flag, cmd`route`, cmd`list`, cmd`proto`, routeProtocol);
  const present = new Map(
    (listed as readonly { dst: string; gateway?: string }[]).flatMap(({ dst, gateway }) => {
      const prefix = parseDestination(dst, family);
      return prefix === undefined ? [] : [[prefix, gateway] as const];
    }),
  );
  const problems = new Map<IpPrefix, string>();
  for (const route of desired) {
    const { podCidr, via, tunnelFrom } = route;
    const gateway = tunnelFrom === undefined ? via : nextHopOf(route);
    if (present.get(podCidr) === gateway) continue;
    const link = tunnelFrom === undefined ? cmd`` : cmd` dev ${tunnel} onlink`;
    try {
      await commands.ip([cmd`route replace ${podCidr} via ${gateway}${link} proto ${routeProtocol}`]);
    } catch (error) {
      if (!(error instanceof NetworkCommandError)) throw error;
      problems.set(podCidr, error.stderr.trim());
    }
  }
  const stale = [...present.keys()].filter((cidr) => !desired.some(({ podCidr }) => podCidr === cidr));
  if (stale.length > 0)
    await commands.ip(stale.map((cidr) => cmd`route delete ${cidr} proto ${routeProtocol}`));
  return problems;
}

/**
 * Parses a route destination. `ip` prints a host route without its length, and the empty prefix as `default`.
 */
function parseDestination(text: string, family: IpFamily): IpPrefix | undefined {
  if (text === 'default') return parseIpPrefix(family === 'IPv4' ? '0.0.0.0/0' : '::/0');
  const address = parseIpAddress(text);
  return address === undefined ? parseIpPrefix(text) : hostPrefixOf(address);
}
