/** Compares a bridge and its nftables table with what its pods need, and restores what is missing. */

import { cmd, joinLines, joinScripts } from '../../linux/command-text.ts';
import type { CommandText } from '../../linux/command-text.ts';
import { parseIpAddress, parseName } from '../../linux/command-values.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import { familyOf } from '../../linux/nft-family.ts';
import type { Clock } from '../../platform/clock.ts';
import { RuntimeError, type PodSandbox } from '../runtime/runtime.ts';
import type { BridgeNetwork } from './bridge-network.ts';
import { bridgeTable } from './bridge-table.ts';
import { deleteHostPortFlows, hostPortsScript, parseHostPorts, routeLoopbackPorts } from './host-ports.ts';

/** The time allowed between closing a pod's host ports and deleting its link. */
const unplugMillis = 500;

interface ListedLink {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly master?: string;
  readonly addr_info?: readonly { readonly local?: string }[];
}

/** Restores the bridge, its addresses, routes and ports, and IP forwarding. Returns what was wrong with the bridge. */
export async function restoreBridge(
  commands: NetworkCommands,
  network: BridgeNetwork,
): Promise<readonly string[]> {
  const { name, blocks } = network;
  const problems: string[] = [];
  const links = (await commands.ipJson(cmd`address`, cmd`show`)) as readonly ListedLink[];
  const bridge = links.find(({ ifname }) => ifname === name);
  const addresses = new Set(bridge?.addr_info?.map(({ local }) => parseIpAddress(local)));
  if (bridge?.flags.includes('UP') !== true || !blocks.every(({ gateway }) => addresses.has(gateway))) {
    problems.push(`${name} was missing, down or without its address`);
    await network.createBridge();
  } else await network.enableForwarding();
  const lines: CommandText[] = [];
  // The pods of a bridge that was deleted still have their links.
  for (const { ifname, master } of bridge === undefined ? links : []) {
    const link = /^\d+$/.test(ifname.replace(`${name}-`, '')) ? parseName(ifname) : undefined;
    if (link === undefined || master !== undefined || !link.startsWith(name)) continue;
    lines.push(cmd`link set ${link} master ${name} up`, cmd`link set ${link} type bridge_slave hairpin on`);
  }
  for (const { cidr, gateway, family } of blocks) {
    const flag = family === 'IPv4' ? cmd`-4` : cmd`-6`;
    if ((await commands.ipJson(flag, cmd`route`, cmd`show`, cidr, cmd`dev`, name)).length > 0) continue;
    problems.push(`the route to ${cidr} was missing`);
    lines.push(
      cmd`route replace ${cidr} dev ${name} proto kernel${family === 'IPv4' ? cmd` scope link src ${gateway}` : cmd``}`,
    );
  }
  if (lines.length > 0) await commands.ip(lines);
  return problems;
}

/**
 * Writes the rules of the bridge's table and the host ports of its pods, in one transaction.
 *
 * @throws RuntimeError, after writing, if the host ports of a pod are missing. The caller must then retry
 */
export async function restoreBridgeTable(
  commands: NetworkCommands,
  network: BridgeNetwork,
  listSandboxes: () => Promise<readonly PodSandbox[]>,
  clock: Clock,
): Promise<void> {
  const { name, blocks } = network;
  const before = await network.hostsWithPorts();
  const sandboxes = before.length === 0 ? [] : await listSandboxes().catch(asUnknown);
  const known = before.flatMap((host) => {
    const sandbox = sandboxes?.find(
      ({ ip, state }) => state === 'Ready' && blocks.some((block) => block.at(host) === parseIpAddress(ip)),
    );
    return sandbox === undefined
      ? []
      : [{ host, ports: parseHostPorts(sandbox.config.hostPorts ?? [], () => undefined) }];
  });
  const tables = blocks.flatMap((block) => {
    const table = cmd`${familyOf(block.cidr).table} ${name}`;
    // The maps may have stale elements, as after loading a saved ruleset. Those of an unknown pod could not be put back.
    const maps = known.length === before.length ? [cmd`host-ports`, cmd`host-ip-ports`] : [];
    return [
      joinLines([cmd`add table ${table}`, cmd`flush table ${table}`]),
      bridgeTable(name, block),
      joinLines([
        cmd`add element ${table} cluster { ${block.cidr} }`,
        ...maps.map((map) => cmd`flush map ${table} ${map}`),
      ]),
    ];
  });
  const ports = known.map(({ host, ports: own }) => hostPortsScript({ bridge: name, blocks, host }, own));
  await commands.nft(joinScripts([...tables, ...ports]));
  const hostPorts = known.flatMap((pod) => pod.ports);
  await routeLoopbackPorts(commands, name, hostPorts);
  await deleteHostPortFlows(commands, blocks, hostPorts);
  // The runtime lists a pod only after its network is set up, and a pod may have started or stopped meanwhile.
  if (before.length > 0) await clock.sleep(unplugMillis);
  const after = await network.hostsWithPorts();
  if (after.length !== known.length || !known.every(({ host }) => after.includes(host)))
    throw new RuntimeError(
      'StartFailed',
      'the container runtime does not list every pod that has host ports',
    );
}

/** An unavailable runtime must not delay the masquerading rules. */
function asUnknown(error: unknown): undefined {
  if (error instanceof RuntimeError) return undefined;
  throw error;
}
