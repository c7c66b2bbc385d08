/** The ports of the cluster itself. A Service or a pod that captured one on a node's address would break it. */

import { serviceUnavailable } from '../api/meta/errors.ts';
import { httpsTarget } from '../apiserver/outbound-http.ts';
import { portKey, type PortKey } from '../controllers/network/service-lb-decision.ts';
import { EtcdError } from '../etcd/errors.ts';
import { vxlanPort } from '../kubelet/network/vxlan.ts';
import type { FindPortUser } from '../kubelet/pod/admission.ts';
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
  return (ip, port, protocol) => findUser(apiServers(), kubelet, ip, port, protocol) !== undefined;
}

/** The ports of the server that runs on an agent's host. */
export interface ServerPorts {
  readonly api: number;
  readonly peer: number;
}

/**
 * Returns the check that a kubelet applies to each host port of a pod. It returns the port's user, if that is the
 * cluster. The ports of `ownServer` are reserved on every address, because a virtual IP can move to its host.
 */
export function hostPortCheck(
  apiServers: () => readonly Address[],
  kubelet: Address,
  ownServer: ServerPorts | undefined,
): FindPortUser {
  return ({ hostPort, protocol }) => {
    if (protocol === 'TCP' && hostPort === ownServer?.api) return 'the API server';
    if (protocol === 'TCP' && hostPort === ownServer?.peer) return 'the store';
    return findUser(apiServers(), kubelet, kubelet.host, hostPort, protocol);
  };
}

function findUser(
  apiServers: readonly Address[],
  kubelet: Address,
  ip: string,
  port: number,
  protocol: string,
): string | undefined {
  if (protocol !== 'TCP') return protocol === 'UDP' && port === vxlanPort ? 'VXLAN' : undefined;
  if (port === kubelet.port) return 'the kubelet';
  const servers = apiServers.filter(({ host }) => host === ip);
  if (servers.some((server) => server.port === port)) return 'the API server';
  return servers.length > 0 && port === defaultPorts.peer ? 'the store' : undefined;
}
