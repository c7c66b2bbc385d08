/** Decides for each pair of nodes whether their pods use a direct route or VXLAN. */

import type { Node } from '../../api/types/node.ts';
import { hostPrefixOf, parseIpPrefix, prefixContains } from '../../linux/command-values.ts';
import type { IpAddress, IpPrefix } from '../../linux/command-values.ts';

export const podNetworkBackends = ['auto', 'host-gw', 'vxlan'] as const;
export type PodNetworkBackend = (typeof podNetworkBackends)[number];

const backendAnnotation = 'drydock.dev/pod-network-backend';
const subnetAnnotation = 'drydock.dev/subnet';

/** Returns the annotations with which a node publishes its backend and the subnet of its address. */
export function backendAnnotations(
  backend: PodNetworkBackend,
  subnet: IpPrefix | undefined,
): Readonly<Record<string, string>> {
  return { [backendAnnotation]: backend, [subnetAnnotation]: subnet ?? '' };
}

interface End {
  readonly node: Node;
  readonly address: IpAddress;
}

/**
 * Both nodes reach the same result, because it is symmetric and depends only on their Node objects. A node of
 * an earlier release has no annotation and cannot receive VXLAN, so it counts as `host-gw`.
 */
export function usesVxlan(a: End, b: End): boolean {
  const backends = [a, b].map(({ node }) => node.metadata.annotations?.[backendAnnotation]);
  if (!backends.every((backend) => backend === 'auto' || backend === 'vxlan')) return false;
  return backends.includes('vxlan') || !isInSubnetOf(a.node, b.address) || !isInSubnetOf(b.node, a.address);
}

function isInSubnetOf({ metadata }: Node, address: IpAddress): boolean {
  const subnet = parseIpPrefix(metadata.annotations?.[subnetAnnotation]);
  return subnet !== undefined && prefixContains(subnet, hostPrefixOf(address));
}
