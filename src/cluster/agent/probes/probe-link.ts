/**
 * Probes travel between the DNS namespaces of two nodes. These are on the bridges like pods, but no NetworkPolicy can
 * select them. An nftables table returns each probe, so a node responds while its agent is stopped.
 */

import { must } from '../../../base/assert.ts';
import type { BridgeNetwork } from '../../../kubelet/network/bridge-network.ts';
import { RuntimeError } from '../../../kubelet/runtime/runtime.ts';
import { cmd, joinScripts, type CommandText } from '../../../linux/command-text.ts';
import type { IpAddress } from '../../../linux/command-values.ts';
import { resetConnections } from '../../../linux/connection-reset.ts';
import { NetworkCommandError, type NetworkCommands } from '../../../linux/network-commands.ts';
import { deleteTableScript, familyOf } from '../../../linux/nft-family.ts';
import type { Datagrams, DatagramSocket } from '../../../platform/datagrams.ts';
import { NetworkError, ProcessError } from '../../../platform/errors.ts';
import type { NamespaceSockets } from '../../../platform/namespace-sockets.ts';
import type { Platform } from '../../../platform/platform.ts';

/** Each probe goes to the next port, so that a stateful firewall treats it like a new connection. */
export const probePorts = { source: 10_054, first: 20_000, last: 27_999 } as const;
/** Every link that carries IPv6 has this MTU. */
const mtuMin = 1280;
/** The headers of IPv6 and UDP. */
const headerBytesMax = 48;
const probeTable = cmd`drydock-probes`;

/** A node's access to the pod network. */
export interface ProbeLink {
  /** The address from which this node sends probes, and at which it returns those of others. */
  readonly address: string;
  /** The payload of a probe that fills a packet of the pod network. */
  readonly fullSizeBytes: number;
  /** Opens the socket, and restores what returns the probes of others. */
  open(receive: Parameters<Datagrams['open']>[1]): Promise<Omit<DatagramSocket, 'address'>>;
  /** If the pod has the address of its host, only the connections through a Service are reset. */
  resetConnections(pod: IpAddress, isHost: boolean): Promise<void>;
}

/** Reports whether a method of a ProbeLink failed because of the host, and not because of a bug. */
export function isLinkError(error: unknown): error is Error {
  return [NetworkError, NetworkCommandError, ProcessError, RuntimeError].some(
    (type) => error instanceof type,
  );
}

/** Makes the kernel return probes. Returns undefined if that fails, because the node also works without them. */
export async function openProbeLink(
  { logger, lastingErrors }: Platform,
  host: NetworkCommands,
  pods: BridgeNetwork,
  socketsIn: (namespacePath: string) => NamespaceSockets,
  mtu: number | undefined,
): Promise<ProbeLink | undefined> {
  const setUp = async () => {
    const { address, namespacePath } = await pods.attachDns();
    await host.inNamespace(namespacePath).nft(echoScript(address, must(pods.gateways[0])));
    return { address, datagrams: socketsIn(namespacePath).datagrams };
  };
  try {
    const { address } = await setUp();
    return {
      address,
      fullSizeBytes: (mtu ?? mtuMin) - headerBytesMax,
      open: async (receive) =>
        (await setUp()).datagrams.open({ host: address, port: probePorts.source }, receive),
      resetConnections: (pod, isHost) => resetConnections(host, pod, isHost ? {} : undefined),
    };
  } catch (error) {
    if (!isLinkError(error)) throw error;
    const [cause, remedy] = [
      error.message,
      'install the kernel modules nft_dup_ipv4 and nft_dup_ipv6 if they are missing, and restart the agent',
    ];
    logger.warn('failed to set up pod network probes', { problem: cause, remedy });
    lastingErrors?.publish({ component: 'pod network', object: 'probes', cause, remedy, isImmediate: true });
    return undefined;
  }
}

/** Sends a copy, because the table of cluster DNS lets the namespace forward only queries. */
function echoScript(address: IpAddress, gateway: IpAddress): CommandText {
  const { table } = familyOf(address);
  const { source, first, last } = probePorts;
  const isProbe = cmd`${table} daddr ${address} udp sport ${source} udp dport ${first}-${last}`;
  const reverse = cmd`${table} daddr set ${table} saddr ${table} saddr set ${address} udp sport set udp dport udp dport set ${source}`;
  return joinScripts([
    deleteTableScript(probeTable),
    cmd`table ${table} ${probeTable} {
  chain prerouting {
    type filter hook prerouting priority -320;
    ${isProbe} ${reverse} dup to ${gateway} device "eth0" drop
  }
}
`,
  ]);
}
