/** Derives from the API's objects which nodes respond to probes, and which of their pods are endpoints. */

import { isNodeReady, isNodeSuspect } from '../../../api/nodes/node-state.ts';
import { isSuspectEndpoint } from '../../../api/services/suspect-addresses.ts';
import type { Node } from '../../../api/types/node.ts';
import type { EndpointSlice } from '../../../api/types/service.ts';
import {
  hostPrefixOf,
  parseIpAddress,
  parseIpPrefix,
  prefixContains,
} from '../../../linux/command-values.ts';
import type { IpAddress } from '../../../linux/command-values.ts';

/** The Node annotation with the pod address at which the node's kernel returns probes. */
const probeAddressAnnotation = 'drydock.dev/probe-address';
/** The kernel does so until its next boot. Another kubelet would then leave both annotations as they are. */
const probeBootAnnotation = 'drydock.dev/probe-boot-id';

export function probeAnnotations(address: string, bootId = ''): Readonly<Record<string, string>> {
  return { [probeAddressAnnotation]: address, [probeBootAnnotation]: bootId };
}

export interface ProbeTarget {
  readonly name: string;
  readonly address: IpAddress;
  /** The address of the node's pods in the host's network. */
  readonly hostAddress: IpAddress | undefined;
  /** Changes if earlier responses no longer show that the node responds. */
  readonly identity: string;
  /** False if the node has booted since it published its address. */
  readonly returnsProbes: boolean;
  readonly isReady: boolean;
  readonly isSuspect: boolean;
  readonly hasEndpoints: boolean;
  /** The addresses of its pods that are in a slice, and whether any Service may still send traffic to each. */
  readonly pods: ReadonlyMap<IpAddress, boolean>;
}

export function findTargets(
  nodes: readonly Node[],
  slices: readonly EndpointSlice[],
): readonly ProbeTarget[] {
  const endpointsByNode = new Map<string, Map<string, boolean>>();
  for (const slice of slices) {
    for (const endpoint of slice.endpoints ?? []) {
      const { nodeName = '', conditions: { ready = true, serving = false } = {} } = endpoint;
      const [address = ''] = endpoint.addresses;
      const own = endpointsByNode.getOrInsertComputed(nodeName, () => new Map<string, boolean>());
      own.set(address, own.get(address) === true || ready || serving || isSuspectEndpoint(slice, endpoint));
    }
  }
  return nodes.flatMap((node) => targetOf(node, endpointsByNode.get(node.metadata.name)) ?? []);
}

export function targetOf(
  node: Node,
  endpoints: ReadonlyMap<string, boolean> = new Map(),
): ProbeTarget | undefined {
  const { name, uid, annotations } = node.metadata;
  const podCidr = parseIpPrefix(node.spec.podCIDR);
  // Neither a node nor the author of a slice may direct probes or resets at addresses outside the node's pods.
  const parsePodAddress = (text: string | undefined): IpAddress | undefined => {
    const ip = parseIpAddress(text);
    return ip !== undefined && podCidr !== undefined && prefixContains(podCidr, hostPrefixOf(ip))
      ? ip
      : undefined;
  };
  const address = parsePodAddress(annotations?.[probeAddressAnnotation]);
  if (address === undefined) return undefined;
  const hostAddress = parseIpAddress(
    node.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address,
  );
  const pods = new Map<IpAddress, boolean>();
  for (const [text, isInUse] of endpoints) {
    const ip = text === hostAddress ? hostAddress : parsePodAddress(text);
    if (ip !== undefined) pods.set(ip, isInUse);
  }
  return {
    name,
    address,
    hostAddress,
    identity: `${uid} ${address}`,
    returnsProbes: (annotations?.[probeBootAnnotation] ?? '') === (node.status?.nodeInfo?.['bootID'] ?? ''),
    isReady: isNodeReady(node),
    isSuspect: isNodeSuspect(node),
    hasEndpoints: endpoints.size > 0,
    pods,
  };
}

/** Returns the pods that may have connections. Those of a node that is not Ready count even after their deletion. */
export function trackUsedPods(before: Iterable<IpAddress>, { pods, isReady }: ProbeTarget): Set<IpAddress> {
  const kept = [...before].filter((ip) => !isReady || pods.has(ip));
  return new Set([...kept, ...[...pods.keys()].filter((ip) => pods.get(ip))]);
}
