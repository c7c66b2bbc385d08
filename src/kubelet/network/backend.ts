/** Decides for each pair of nodes whether their pods use a direct route or VXLAN. */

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

/** One node of a pair. */
export interface TunnelEnd {
  readonly annotations: Readonly<Record<string, string>> | undefined;
  readonly address: IpAddress;
}

/**
 * Both nodes reach the same result, because it is symmetric and depends only on what they publish. A node with
 * another kubelet has no annotation and cannot receive VXLAN, so it counts as `host-gw`.
 */
export function usesVxlan(a: TunnelEnd, b: TunnelEnd): boolean {
  const backends = [a, b].map(({ annotations }) => annotations?.[backendAnnotation]);
  if (!backends.every((backend) => backend === 'auto' || backend === 'vxlan')) return false;
  return backends.includes('vxlan') || !isInSubnetOf(a, b.address) || !isInSubnetOf(b, a.address);
}

function isInSubnetOf({ annotations }: TunnelEnd, address: IpAddress): boolean {
  const subnet = parseIpPrefix(annotations?.[subnetAnnotation]);
  return subnet !== undefined && prefixContains(subnet, hostPrefixOf(address));
}
