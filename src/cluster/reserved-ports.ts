/** The ports of the cluster itself. A Service that captured one of them on a node's address would break it. */

import { serviceUnavailable } from '../api/meta/errors.ts';
import { httpsTarget } from '../apiserver/outbound-http.ts';
import { portKey, type PortKey } from '../controllers/network/service-lb-decision.ts';
import { EtcdError } from '../etcd/errors.ts';
import { vxlanPort } from '../kubelet/network/vxlan.ts';
import type { Address } from '../platform/network.ts';
import type { IsReserved } from '../proxy/address-conflicts.ts';
import type { StoreMembership } from './server/store.ts';

/** These are reserved even while nothing uses them, because a host that joins later probably will. */
export const defaultPorts = { api: 6443, peer: 2380, kubelet: 10_250 };

/** Returns the ports that no load balancer gets, each with its user. Rejects with an ApiError. */
export async function findReservedPorts(
  apiServers: readonly Address[],
  store: Pick<StoreMembership, 'members'>,
): Promise<ReadonlyMap<PortKey, string>> {
  const members = await store.members().catch((error: unknown) => {
    throw error instanceof EtcdError
      ? serviceUnavailable(`failed to list the store's members: ${error.message}`)
      : error;
  });
  const peerUrls = members.flatMap((member) => member.peerUrls);
  const peerPorts = peerUrls.flatMap((url) => httpsTarget(url)?.address.port ?? []);
  const usedBy = (user: string, ports: readonly number[]) =>
    ports.map((port) => [portKey(port), user] as const);
  return new Map([
    ...usedBy('the API server', [defaultPorts.api, ...apiServers.map(({ port }) => port)]),
    ...usedBy('the store', [defaultPorts.peer, ...peerPorts]),
    ...usedBy('the kubelet', [defaultPorts.kubelet]),
    [portKey(vxlanPort, 'UDP'), 'VXLAN'],
  ]);
}

/**
 * Returns the check that an agent applies to every external address of a Service, including `externalIPs`,
 * which no controller examines. The API and store ports stay usable on addresses other than the servers'.
 */
export function reservedAddressCheck(apiServers: () => readonly Address[], kubelet: Address): IsReserved {
  return (ip, port, protocol) => {
    if (protocol !== 'TCP') return protocol === 'UDP' && port === vxlanPort;
    if (port === kubelet.port) return true;
    return apiServers().some(
      ({ host, port: api }) => host === ip && (port === api || port === defaultPorts.peer),
    );
  };
}
