/** Connects the DNS server's network namespace to the host. The namespace outlives the agent, as those of pods do. */

import { must } from '../../../base/assert.ts';
import { AddressBlock } from '../../../kubelet/network/address-block.ts';
import type { BridgeNetwork } from '../../../kubelet/network/bridge-network.ts';
import { cmd, joinLines } from '../../../linux/command-text.ts';
import { isIpv6, parseAbsolutePath } from '../../../linux/command-values.ts';
import type { AbsolutePath, IpAddress, IpPrefix } from '../../../linux/command-values.ts';
import type { NetworkCommands } from '../../../linux/network-commands.ts';
import { dnsPort, type DnsLayout } from './dns-tables.ts';

/** The name of the namespace and of its veth pair on a node without the bridge. */
const vethName = cmd`drydock-dns`;
/** The port of a node's address at which other nodes reach its server, if there is no bridge. Nothing binds it. */
const nodePort = 10_053;

export interface DnsLink extends DnsLayout {
  readonly isOnBridge: boolean;
  /** Creates what is missing of the namespace and its link, and returns the server's address. */
  connect(): Promise<{ readonly address: IpAddress; readonly namespacePath: AbsolutePath }>;
}

/** Puts the namespace on the bridge, so that a firewall treats queries like any traffic between pods. */
export function bridgeLink(pods: BridgeNetwork, nameserver: IpAddress | undefined): DnsLink {
  const { gateway, cidr } = must(pods.blocks[0]);
  return {
    isOnBridge: true,
    nameserver: nameserver ?? gateway,
    gateway,
    shared: { host: gateway, port: dnsPort },
    localClients: [cidr],
    connect: () => pods.attachDns(),
  };
}

/** Uses addresses that never leave the node, because those of pods belong to the operator's CNI plugin. */
export function vethLink(
  commands: NetworkCommands,
  nameserver: IpAddress,
  nodeAddress: IpAddress | undefined,
  clusterCidr: IpPrefix,
): DnsLink {
  const block = new AddressBlock(isIpv6(nameserver) ? 'fd64:7279:646f:636b::/64' : '169.254.20.52/30');
  const { gateway, prefixLength } = block;
  const address = block.at(2);
  const namespacePath = must(parseAbsolutePath(`/run/netns/${vethName}`));
  const isReachable = nodeAddress !== undefined && isIpv6(nodeAddress) === isIpv6(address);
  const noDad = isIpv6(address) ? cmd` nodad` : cmd``;
  const script = joinLines([
    cmd`[ -e ${namespacePath} ] || { ip link delete ${vethName} 2>/dev/null || :; ip netns add ${vethName}; }`,
    cmd`ip link show ${vethName} 2>/dev/null || ip link add ${vethName} type veth peer name eth0 netns ${vethName}`,
    cmd`ip address replace ${gateway}/${prefixLength} dev ${vethName}${noDad}`,
    cmd`ip link set ${vethName} up`,
  ]);
  return {
    isOnBridge: false,
    nameserver,
    gateway,
    shared: { host: isReachable ? nodeAddress : gateway, port: nodePort },
    localClients: [clusterCidr, block.cidr],
    async connect() {
      await commands.run(['sh', cmd`-es`], script);
      await commands
        .inNamespace(namespacePath)
        .ip([
          cmd`address replace ${address}/${prefixLength} dev eth0${noDad}`,
          cmd`link set eth0 up`,
          cmd`route replace default via ${gateway}`,
        ]);
      return { address, namespacePath };
    },
  };
}

/** Removes what `vethLink` has created. Idempotent. */
export async function removeVethLink(commands: NetworkCommands): Promise<void> {
  const script = joinLines([
    cmd`! ip link show ${vethName} 2>/dev/null || ip link delete ${vethName}`,
    cmd`[ ! -e /run/netns/${vethName} ] || ip netns delete ${vethName}`,
  ]);
  await commands.run(['sh', cmd`-es`], script);
}
