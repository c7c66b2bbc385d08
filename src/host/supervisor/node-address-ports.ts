/** Finds the ports that the nodes of a cluster in namespaces serve, and decides which of them each publication gets. */

import { isPodTerminal } from '../../api/pods/state.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import { compareStrings } from '../../base/order.ts';
import { keyOf } from '../../client/informer.ts';
import { hostPortOwner, type Publication } from './publications.ts';

const loopback = '127.0.0.1';

/** The field names appear in the JSON output of `drydock local`. */
export interface NodeAddressPort {
  /** `namespace/name`. For a host port, it is that of the oldest pod which has the port. */
  readonly service: string;
  readonly type: 'NodePort' | 'LoadBalancer' | 'HostPort';
  readonly protocol: 'TCP' | 'UDP';
  readonly port: number;
}

/** A port that needs a relay. */
export interface WantedPort {
  /** Identifies the relay. It stays the same while the pods of a host port are replaced. */
  readonly key: string;
  /** The object that gets the events. */
  readonly object: Service | Pod;
  readonly port: NodeAddressPort;
  /** The machine's address for it, unless it is published. */
  readonly host: string;
  /** The port of the nodes to which it is relayed. */
  readonly targetPort: number;
  readonly publication?: Publication | undefined;
}

/**
 * A load balancer has no port until it has a loopback address. In the mode `Proxy`, another one has its port on the
 * nodes, so it is reached through its node port.
 */
function portsOfService(service: Service): readonly WantedPort[] {
  const { spec, status } = service;
  const ingress = spec.type === 'LoadBalancer' ? (status?.loadBalancer?.ingress ?? []) : [];
  const balancer = ingress.find(({ ip }) => ip?.startsWith('127.') === true);
  return (spec.ports ?? []).flatMap(({ port, nodePort = 0, protocol = 'TCP' }) => {
    if (protocol !== 'TCP' && protocol !== 'UDP') return [];
    const wanted = (type: NodeAddressPort['type'], number: number, host: string, targetPort: number) => ({
      key: `${keyOf(service)} ${type} ${protocol} ${number}`,
      object: service,
      port: { service: keyOf(service), type, protocol, port: number },
      host,
      targetPort,
    });
    const target = balancer?.ipMode === 'Proxy' ? nodePort : port;
    return [
      ...(nodePort === 0 ? [] : [wanted('NodePort', nodePort, loopback, nodePort)]),
      ...(balancer === undefined || target === 0 ? [] : [wanted('LoadBalancer', port, balancer.ip!, target)]),
    ] satisfies WantedPort[];
  });
}

/** Returns the host ports of a pod that has a node. One on the node's own loopback cannot be reached. */
export function portsOfPod(pod: Pod): readonly WantedPort[] {
  if (isPodTerminal(pod) || (pod.spec.nodeName ?? '') === '') return [];
  return pod.spec.containers
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ hostPort: port = 0, hostIP = '', protocol = 'TCP' }): readonly WantedPort[] => {
      if (port === 0 || hostIP.startsWith('127.') || (protocol !== 'TCP' && protocol !== 'UDP')) return [];
      const found = { service: keyOf(pod), type: 'HostPort', protocol, port } as const;
      const key = `${hostPortOwner} ${protocol} ${port}`;
      return [{ key, object: pod, port: found, host: loopback, targetPort: port }];
    });
}

/**
 * Returns the ports of all Services, and the published host ports. A publication without an owner is for the Service
 * or the pods that have its port on the nodes, or else for the oldest load balancer with that port.
 */
export function findWantedPorts(
  services: readonly Service[],
  pods: readonly Pod[],
  publications: readonly Publication[],
): readonly WantedPort[] {
  const isShared = ({ port, targetPort }: WantedPort): number => Number(port.port !== targetPort);
  const all = [
    ...services.toSorted(byAge).flatMap(portsOfService),
    ...pods.toSorted(byAge).flatMap(portsOfPod),
  ].toSorted((a, b) => isShared(a) - isShared(b));
  const wanted = new Map<string, WantedPort>();
  /** The ports and protocols whose publication without an owner is taken. */
  const taken = new Set<string>();
  for (const each of all) {
    if (wanted.has(each.key)) continue;
    const { service, type, port, protocol } = each.port;
    const find = (owner: string | undefined): Publication | undefined =>
      publications.find((one) => one.port === port && one.owner === owner);
    const own = find(type === 'HostPort' ? hostPortOwner : service);
    const publication = own ?? (taken.has(`${port} ${protocol}`) ? undefined : find(undefined));
    if (own === undefined) taken.add(`${port} ${protocol}`);
    if (type !== 'HostPort' || publication !== undefined) wanted.set(each.key, { ...each, publication });
  }
  return [...wanted.values()];
}

function byAge(a: Service | Pod, b: Service | Pod): number {
  return (
    compareStrings(a.metadata.creationTimestamp, b.metadata.creationTimestamp) ||
    compareStrings(keyOf(a), keyOf(b))
  );
}
