/**
 * The commands that connect pods to a bridge. Each function handles many pods with one process, because
 * starting a process from the agent costs more than configuring a pod.
 */

import { cmd, joinLines } from '../../linux/command-text.ts';
import type { CommandText } from '../../linux/command-text.ts';
import type { AbsolutePath, Name } from '../../linux/command-values.ts';
import type { NetworkCommands } from '../../linux/network-commands.ts';
import type { AddressBlock } from './address-block.ts';

/** A suffix of the interface alias that marks a pod with host ports. */
const portsSuffix = cmd` ports`;

/** Lets every user of a pod bind ports below 1024 and send pings, as containerd 2 does. */
const defaultSysctls = [
  [cmd`net/ipv4/ip_unprivileged_port_start`, cmd`0`],
  [cmd`net/ipv4/ping_group_range`, cmd`0 $lastGroup`],
] as const;

/** Sets `lastGroup`. The kernel accepts only a group that exists in the user namespace, and none above 2^31 - 1. */
const findLastGroup = [
  cmd`export lastGroup=2147483647`,
  cmd`[ ! -e /proc/self/gid_map ] || {`,
  cmd`  end=1`,
  cmd`  while read -r first _ count; do end=$((first + count > end ? first + count : end)); done </proc/self/gid_map`,
  cmd`  lastGroup=$((end > lastGroup ? lastGroup : end - 1))`,
  cmd`}`,
];

/** The bridge end of one pod's veth pair. */
export interface BridgePort {
  readonly host: number;
  readonly uid: string;
  readonly hasPorts: boolean;
}

export interface PodLink extends BridgePort {
  readonly uid: Name;
  readonly namespacePath: AbsolutePath;
  readonly interfaceName: Name;
  /** The name of the namespace to create. Undefined if the namespace is the caller's. */
  readonly ownNamespace: CommandText | undefined;
  /** A namespace that gets the name `ownNamespace` instead of a new one. */
  readonly existing?: AbsolutePath | undefined;
  /** False if the veth pair exists already. */
  readonly isNew: boolean;
}

export function portName(bridge: Name, host: number): CommandText {
  return cmd`${bridge}-${host}`;
}

/** Lists the pods' links, including those that are detached because the bridge was deleted. */
export async function listPorts(commands: NetworkCommands, bridge: Name): Promise<readonly BridgePort[]> {
  const links = await commands.ipJson(cmd`link`, cmd`show`);
  return (links as readonly { ifname: string; ifalias?: string; master?: string }[]).flatMap(
    ({ ifname, ifalias = '', master }) => {
      // A link that has neither is still being created.
      if (!ifname.startsWith(`${bridge}-`) || (master !== bridge && ifalias === '')) return [];
      const hasPorts = ifalias.endsWith(portsSuffix);
      const uid = hasPorts ? ifalias.slice(0, -portsSuffix.length) : ifalias;
      return [{ host: Number(ifname.slice(bridge.length + 1)), uid, hasPorts }];
    },
  );
}

/** Creates and configures the links. Returns a line for each sysctl that was rejected. */
export async function connectLinks(
  commands: NetworkCommands,
  bridge: Name,
  blocks: readonly AddressBlock[],
  links: readonly PodLink[],
  routeMtu: number | undefined,
): Promise<readonly string[]> {
  const script = joinLines([
    ...links.flatMap(namingLines),
    ...creationLines(bridge, blocks, links),
    ...findLastGroup,
    ...configurationLines(blocks, links, routeMtu),
  ]);
  const output = await commands.run(['sh', cmd`-es`], script);
  return output.split('\n').filter((line) => line !== '');
}

/** Returns the script that names an existing namespace. `ip netns add` prepares the mount point and its directory. */
function namingLines({ isNew, existing, ownNamespace, namespacePath }: PodLink): readonly CommandText[] {
  if (!isNew || existing === undefined || ownNamespace === undefined) return [];
  return [
    cmd`ip netns add ${ownNamespace}`,
    cmd`umount -n '${namespacePath}'`,
    cmd`mount -n --bind '${existing}' '${namespacePath}'`,
  ];
}

/** Returns the script that creates the namespaces and veth pairs of the new links. */
function creationLines(
  bridge: Name,
  blocks: readonly AddressBlock[],
  links: readonly PodLink[],
): readonly CommandText[] {
  const lines = links
    .filter(({ isNew }) => isNew)
    .flatMap(({ uid, host, hasPorts, namespacePath, interfaceName, ownNamespace, existing }) => {
      const port = portName(bridge, host);
      return [
        ...(ownNamespace === undefined || existing !== undefined ? [] : [cmd`netns add ${ownNamespace}`]),
        cmd`link add name ${port} type veth peer name ${interfaceName} netns ${namespacePath}`,
        cmd`link set ${port} alias "${uid}${hasPorts ? portsSuffix : cmd``}" master ${bridge} up`,
        // Without hairpin mode, br_netfilter drops a packet that is translated back to its sender.
        cmd`link set ${port} type bridge_slave hairpin on`,
        // The node may still have the MAC address of an earlier pod with this IP address.
        ...blocks.map((block) => cmd`neighbor replace ${block.at(host)} dev ${bridge} nud failed`),
      ];
    });
  return lines.length === 0 ? [] : [cmd`ip -batch - <<'END'`, ...lines, cmd`END`];
}

/**
 * Returns the script that sets the addresses and routes inside the pods. Only new links get the default sysctls,
 * so that these never overwrite a pod's own, which the runtime applies later.
 */
function configurationLines(
  blocks: readonly AddressBlock[],
  links: readonly PodLink[],
  routeMtu: number | undefined,
): readonly CommandText[] {
  return links.flatMap((link) => [
    cmd`nsenter --net='${link.namespacePath}' sh -c '`,
    ...(link.isNew ? defaultSysctls : []).map(
      ([path, value]) =>
        cmd`[ ! -e /proc/sys/${path} ] || echo ${value} 2>/dev/null >/proc/sys/${path} || echo "${link.uid} ${path}"`,
    ),
    cmd`exec ip -batch -' <<'END'`,
    cmd`link set lo up`,
    cmd`link set ${link.interfaceName} up`,
    ...blocks.flatMap((block) => addressLines(block, link, routeMtu)),
    cmd`END`,
  ]);
}

function addressLines(
  block: AddressBlock,
  { host, interfaceName }: PodLink,
  routeMtu: number | undefined,
): readonly CommandText[] {
  const [all, length, noDad] =
    block.family === 'IPv4' ? [cmd`0.0.0.0/0`, 32, cmd``] : [cmd`::/0`, 128, cmd` nodad`];
  return [
    cmd`address replace ${block.at(host)}/${length} dev ${interfaceName}${noDad}`,
    cmd`route replace ${block.gateway} dev ${interfaceName} scope link`,
    cmd`route replace ${all} via ${block.gateway} dev ${interfaceName}${routeMtu === undefined ? cmd`` : cmd` mtu ${routeMtu}`}`,
  ];
}
