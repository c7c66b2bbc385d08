/**
 * Decides which addresses each Service of type LoadBalancer gets: those of the nodes, or a virtual IP. Services
 * share addresses, so a port of an address can belong to only one of them.
 */

import { isNodeReady, isNodeSuspect } from '../../api/nodes/node-state.ts';
import { isPodTerminal } from '../../api/pods/state.ts';
import { groupByService } from '../../api/services/endpoint-slices.ts';
import { isSuspectEndpoint } from '../../api/services/suspect-addresses.ts';
import { grantedIpOf } from '../../api/services/virtual-ips.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Endpoint, EndpointSlice, LoadBalancerIngress, Service } from '../../api/types/service.ts';
import { formatIp, parseIp } from '../../base/ip.ts';
import { compareStrings } from '../../base/order.ts';
import { keyOf } from '../../client/informer.ts';
import type { VirtualIpHosts } from '../controller.ts';
import { addressRequestOf } from './address-request.ts';
import { hasRelays, relayIpOf, RelayIps } from './relay-ips.ts';
import { grantVirtualIps, type Grant, type GrantInputs } from './virtual-ip-grants.ts';

/** The Service condition that reports the outcome. It also marks the addresses as this controller's. */
export const conditionType = 'drydock.dev/LoadBalancerReady';
const excludeLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** A port and its protocol, such as `443/TCP`. */
export type PortKey = string;

export interface ServiceLbInputs {
  /** At least the managed Services, and those that use one of their ports on the nodes. */
  readonly services: readonly Service[];
  readonly nodes: readonly Node[];
  /** At least those of the managed Services and of the API servers. */
  readonly slices: readonly EndpointSlice[];
  /** At least those pods that have a port of a managed Service as a host port. */
  readonly pods: readonly Pod[];
  /** The ports of the cluster itself, each with the component that uses it. */
  readonly reservedPorts: ReadonlyMap<PortKey, string>;
  readonly virtualIps?: (VirtualIpHosts & Pick<GrantInputs, 'pool' | 'foreignIps'>) | undefined;
}

export interface Assignment {
  readonly service: Service;
  /** Empty while the Service is pending. */
  readonly ingress: readonly LoadBalancerIngress[];
  /** The addresses that `ingress` omits because their nodes are suspect. */
  readonly suspectIps?: readonly string[];
  readonly virtualIp?: string | undefined;
  /** The servers that can serve `virtualIp`. */
  readonly candidates?: readonly string[];
  /** With `RequestRejected`, the Service keeps the addresses that it had before it requested another. */
  readonly reason:
    | 'Assigned'
    | 'RequestRejected'
    | 'AddressUnavailable'
    | 'PortUnavailable'
    | 'NoNodes'
    | 'NoLocalEndpoints';
  readonly message: string;
}

export function conditionOf({ status }: Service): Condition | undefined {
  return status?.conditions?.find(({ type }) => type === conditionType);
}

/** A Service with a class, or with addresses that this controller did not write, belongs to another one. */
export function isManaged(service: Service): boolean {
  const { type, loadBalancerClass } = service.spec;
  if (type !== 'LoadBalancer' || loadBalancerClass !== undefined) return false;
  const { ingress = [] } = service.status?.loadBalancer ?? {};
  return ingress.length === 0 || conditionOf(service) !== undefined;
}

/** Returns one assignment for each managed Service. A Service gets all of its ports or none. */
export function assignAddresses(inputs: ServiceLbInputs): readonly Assignment[] {
  const reserved = portsInUse(inputs);
  /** The load balancer that has each port of each virtual IP, or of the nodes. */
  const users = new Map<string, string>();
  /** The servers that can serve all Services so far on each virtual IP. */
  const holders = new Map<string, VirtualIpHosts['servers']>();
  const slices = groupByService(inputs.slices);
  const nodes = inputs.nodes.filter((node) => addressesOf(node).length > 0);
  const relayIps = hasRelays(inputs.nodes) ? new RelayIps(inputs.services) : undefined;
  const assign = (service: Service, ip: string | undefined): Assignment => {
    const ports = portKeysOf(service);
    const ownNodePorts = nodePortKeysOf(service);
    const userOf = (port: PortKey): string | undefined => users.get(`${ip} ${port}`) ?? reserved.get(port);
    const taken = ports.find((port) => {
      const user = userOf(port);
      return user !== undefined && !(user === nodePortUser(service) && ownNodePorts.includes(port));
    });
    const own = slices.get(keyOf(service)) ?? [];
    // Nodes with relays have one address, so it cannot omit those with a host port. A Service keeps its relay's
    // address, so that its clients do not reach another one.
    const needsRelay =
      relayIps !== undefined &&
      (taken !== undefined ||
        relayIpOf(service) !== undefined ||
        inputs.pods.some((pod) => hostPortKeysOf(pod).some((key) => ports.includes(key))));
    const relayIp = needsRelay && ip === undefined ? relayIps.claim(service) : undefined;
    if (relayIp !== undefined) return relayed(assignNodes(service, nodes, own, []), relayIp);
    if (taken !== undefined) {
      const message = `port ${taken} is used by ${userOf(taken)}: choose another port`;
      return { service, ingress: [], reason: 'PortUnavailable', message };
    }
    for (const port of ports) users.set(`${ip} ${port}`, `the load balancer of Service ${keyOf(service)}`);
    if (ip === undefined) return assignNodes(service, nodes, own, inputs.pods);
    const servers = holders.get(ip) ?? inputs.virtualIps!.servers;
    const assignment = assignServers(service, ip, servers, { nodes, slices: own, pods: inputs.pods });
    holders.set(
      ip,
      servers.filter(({ name }) => assignment.candidates?.includes(name) ?? true),
    );
    return assignment;
  };
  const managed = inputs.services.filter(isManaged).toSorted(byPrecedence);
  const grants = findGrants(managed, inputs);
  // A Service that changes its address takes no port from those that are already there.
  const isMoving = (service: Service): boolean => grants.get(service)?.ip !== grantedIpOf(service);
  return [...managed.filter((service) => !isMoving(service)), ...managed.filter(isMoving)].map((service) => {
    const { ip, problem: rejection = [], isPending = false } = grants.get(service) ?? {};
    const problem = [rejection, addressRequestOf(service).warnings].flat().join('; ');
    if (isPending) return { service, ingress: [], reason: 'AddressUnavailable', message: problem };
    const assignment = { ...assign(service, ip), virtualIp: ip };
    if (problem === '' || assignment.reason !== 'Assigned') return assignment;
    return { ...assignment, reason: 'RequestRejected', message: `${problem}; ${assignment.message}` };
  });
}

/** The mode `Proxy` keeps the nodes from serving the Service's own ports. */
function relayed(onNodes: Assignment, ip: string): Assignment {
  const { service, reason, ingress } = onNodes;
  if (reason !== 'Assigned') return onNodes;
  const message = `the Service is relayed from ${ip} to its node ports`;
  return { service, ingress: [{ ...ingress[0], ip, ipMode: 'Proxy' }], reason, message };
}

function findGrants(
  managed: readonly Service[],
  { nodes, virtualIps }: ServiceLbInputs,
): ReadonlyMap<Service, Grant> {
  if (virtualIps === undefined) {
    return new Map(
      managed.flatMap((service) => {
        const { ip, source } = addressRequestOf(service);
        return ip === ''
          ? []
          : [[service, { problem: `ignoring ${source}, because this cluster has no virtual IPs` }]];
      }),
    );
  }
  const hostIps = new Set([
    ...nodes.flatMap(({ status }) => status?.addresses ?? []).map(({ address }) => address),
    ...virtualIps.servers.map(({ host }) => host),
  ]);
  const isOnNodes = (service: Service): boolean => grantedIpOf(service) === undefined && hasPorts(service);
  return grantVirtualIps(managed, { ...virtualIps, hostIps, isOnNodes });
}

/** A server can serve a virtual IP if its node could serve the Service on its own address. */
function assignServers(
  service: Service,
  ip: string,
  servers: VirtualIpHosts['servers'],
  { nodes, slices, pods }: Pick<ServiceLbInputs, 'nodes' | 'slices' | 'pods'>,
): Assignment {
  const nodesOf = ({ name, host }: (typeof servers)[number]): readonly Node[] =>
    nodes.filter(
      ({ metadata, status }) =>
        metadata.name === name || status?.addresses?.some(({ address }) => address === host),
    );
  const onNodes = assignNodes(service, servers.flatMap(nodesOf), slices, pods);
  if (onNodes.reason !== 'Assigned') {
    const names = servers
      .map(({ name }) => name)
      .toSorted(compareStrings)
      .join(', ');
    return { ...onNodes, message: `only the servers ${names} can hold ${ip}, and there ${onNodes.message}` };
  }
  const serversWith = (own: readonly EndpointSlice[]): readonly string[] =>
    servers
      .filter((server) => assignNodes(service, nodesOf(server), own, pods).reason === 'Assigned')
      .map(({ name }) => name);
  // The address leaves a terminating pod while that still serves.
  const lasting = serversWith(
    slices.map((slice) => ({
      ...slice,
      endpoints: (slice.endpoints ?? []).filter(({ conditions }) => conditions?.terminating !== true),
    })),
  );
  return {
    service,
    ingress: [{ ...onNodes.ingress[0], ip }],
    candidates: (lasting.length > 0 ? lasting : serversWith(slices)).toSorted(compareStrings),
    reason: 'Assigned',
    message: `the Service is served on the virtual IP ${ip}`,
  };
}

/** Returns the addresses under which a node serves load balancers, or none if it must not serve them. */
export function addressesOf(node: Node): readonly string[] {
  if (!isNodeReady(node) || node.metadata.labels?.[excludeLabel] !== undefined) return [];
  const ofType = (wanted: string): readonly string[] =>
    (node.status?.addresses ?? []).flatMap(({ type, address }) => {
      // Nodes write their own status, and one invalid address would make every status update fail.
      const ip = type === wanted ? parseIp(address) : undefined;
      return ip === undefined ? [] : [formatIp(ip)];
    });
  const external = ofType('ExternalIP');
  return external.length > 0 ? external : ofType('InternalIP');
}

/** Returns the ports that a pod occupies on its node's addresses. */
export function hostPortKeysOf(pod: Pod): readonly PortKey[] {
  if (isPodTerminal(pod)) return [];
  return pod.spec.containers.flatMap(({ ports = [] }) =>
    ports.flatMap(({ hostPort = 0, hostIP = '', protocol }) =>
      hostPort === 0 || hostIP.startsWith('127.') || hostIP === '::1' ? [] : [portKey(hostPort, protocol)],
    ),
  );
}

export function portKey(port: number, protocol = 'TCP'): PortKey {
  return `${port}/${protocol}`;
}

function assignNodes(
  service: Service,
  eligible: readonly Node[],
  slices: readonly EndpointSlice[],
  pods: readonly Pod[],
): Assignment {
  const { ports = [], ipFamilies = ['IPv4'], externalTrafficPolicy } = service.spec;
  const pending = (reason: Assignment['reason'], message: string): Assignment => ({
    service,
    ingress: [],
    reason,
    message,
  });
  const usableAddresses = (node: Node): readonly string[] =>
    addressesOf(node).filter((ip) => ipFamilies.includes(ip.includes(':') ? 'IPv6' : 'IPv4'));
  let nodes = eligible.filter((node) => usableAddresses(node).length > 0);
  if (nodes.length === 0) {
    const message = `no node is Ready, has an ${ipFamilies.join(' or ')} address and lacks the label ${excludeLabel}`;
    return pending('NoNodes', message);
  }
  const keys = portKeysOf(service);
  const blockers = pods.filter((pod) => hostPortKeysOf(pod).some((key) => keys.includes(key)));
  const blocked = new Map(blockers.map((pod) => [pod.spec.nodeName, pod]));
  const [first] = nodes;
  nodes = nodes.filter(({ metadata }) => !blocked.has(metadata.name));
  if (nodes.length === 0) {
    const example = keyOf(blocked.get(first!.metadata.name)!);
    return pending('NoNodes', `on every node, a pod such as ${example} has one of the ports as a host port`);
  }
  if (externalTrafficPolicy === 'Local') {
    const serving = nodesWithEndpoints(slices);
    nodes = nodes.filter(({ metadata }) => serving.has(metadata.name));
    if (nodes.length === 0)
      return pending(
        'NoLocalEndpoints',
        'externalTrafficPolicy is Local, and no eligible node has a ready endpoint',
      );
  }
  // The proxies serve only the listed ports, so a port that is added later waits for this controller's check.
  const granted = ports.map(({ port, protocol = 'TCP' }) => ({ port, protocol }));
  const ips = [...new Set(nodes.flatMap(usableAddresses))].toSorted(compareStrings);
  const trusted = new Set(nodes.filter((node) => !isNodeSuspect(node)).flatMap(usableAddresses));
  const suspectIps = trusted.size === 0 ? [] : ips.filter((ip) => !trusted.has(ip));
  const ingress = ips
    .filter((ip) => !suspectIps.includes(ip))
    .map((ip) => ({ ip, ipMode: 'VIP' as const, ports: granted }));
  return {
    service,
    ingress,
    suspectIps,
    reason: 'Assigned',
    message: "the Service is served on the nodes' addresses",
  };
}

/** Terminating endpoints count while they serve, because the proxy uses them if a node has no ready one. */
function nodesWithEndpoints(slices: readonly EndpointSlice[]): ReadonlySet<string | undefined> {
  const isServing = ({ conditions }: Endpoint): boolean =>
    conditions?.ready !== false || conditions.serving === true;
  return new Set(
    slices
      .flatMap((slice) =>
        (slice.endpoints ?? []).filter(
          (endpoint) => isServing(endpoint) || isSuspectEndpoint(slice, endpoint),
        ),
      )
      .map(({ nodeName }) => nodeName),
  );
}

/** Returns the ports that no load balancer may take, each with its user. */
function portsInUse({ services, nodes, slices, reservedPorts }: ServiceLbInputs): Map<PortKey, string> {
  const users = new Map<PortKey, string>();
  for (const service of services) {
    for (const key of nodePortKeysOf(service)) users.set(key, nodePortUser(service));
    const { healthCheckNodePort = 0 } = service.spec;
    if (healthCheckNodePort > 0)
      users.set(portKey(healthCheckNodePort), `the health check of Service ${keyOf(service)}`);
  }
  for (const { status } of nodes) {
    const port = status?.daemonEndpoints?.kubeletEndpoint?.Port;
    if (port !== undefined) users.set(portKey(port), 'the kubelet');
  }
  for (const { ports } of groupByService(slices).get('default/kubernetes') ?? []) {
    for (const { port } of ports ?? []) if (port !== undefined) users.set(portKey(port), 'the API server');
  }
  return new Map([...users, ...reservedPorts]);
}

/** Indexes Services by their node ports, including that of the health check. */
export function byNodePort(service: Service): readonly PortKey[] {
  const { healthCheckNodePort: port = 0 } = service.spec;
  return [...new Set([...nodePortKeysOf(service), ...(port > 0 ? [portKey(port)] : [])])];
}

export function byHostPort(pod: Pod): readonly PortKey[] {
  return [...new Set(hostPortKeysOf(pod))];
}

function nodePortUser(service: Service): string {
  return `a node port of Service ${keyOf(service)}`;
}

export function portKeysOf({ spec: { ports = [] } }: Service): readonly PortKey[] {
  return ports.map(({ port, protocol }) => portKey(port, protocol));
}

function nodePortKeysOf({ spec: { ports = [] } }: Service): readonly PortKey[] {
  return ports.flatMap(({ nodePort = 0, protocol }) => (nodePort === 0 ? [] : [portKey(nodePort, protocol)]));
}

/** A Service that has its ports keeps them, even against an older one that asks for them later. */
function byPrecedence(a: Service, b: Service): number {
  return (
    rankOf(a) - rankOf(b) ||
    compareStrings(a.metadata.creationTimestamp, b.metadata.creationTimestamp) ||
    compareStrings(keyOf(a), keyOf(b))
  );
}

/** 0: all its ports are served. 1: it was granted its ports, but has no node or has changed since. 2: it waits. */
function rankOf(service: Service): number {
  const { ports = [] } = service.status?.loadBalancer?.ingress?.[0] ?? {};
  const served = new Set(ports.map(({ port, protocol }) => portKey(port, protocol)));
  if (portKeysOf(service).every((key) => served.has(key))) return 0;
  return hasPorts(service) ? 1 : 2;
}

function hasPorts(service: Service): boolean {
  return ![undefined, 'PortUnavailable', 'AddressUnavailable'].includes(conditionOf(service)?.reason);
}
