import { ipOf, type IpFamily } from '../../api/formats/ip.ts';
import { isSidecar } from '../../api/pods/all-containers.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import { inheritedLabels } from '../../api/services/endpoint-slices.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Endpoint, EndpointSlice, Service, ServicePort } from '../../api/types/service.ts';
import { controllerReference, selectsLabels } from '../ownership.ts';
import {
  groupKey,
  managedByLabel,
  serviceNameLabel,
  sliceChanges,
  type SliceChanges,
  type SlicePorts,
} from './slice-changes.ts';
import { hasAutoTopology } from './zone-allocation.ts';

export const managedBy = 'endpointslice-controller.k8s.io';

/** Returns a node's `topology.kubernetes.io/zone` label. */
export type ZoneOf = (nodeName: string) => string | undefined;

/** Returns the zone that each ready endpoint of one IP family serves. It omits those that get no hint. */
export type AssignZones = (ready: readonly Endpoint[]) => ReadonlyMap<Endpoint, string>;

/**
 * Returns the minimal changes that make the Service's managed `slices` match its pods. Each IP family, and
 * each resolution of the named ports, gets its own slices.
 */
export function reconcileSlices(
  service: Service,
  pods: readonly Pod[],
  slices: readonly EndpointSlice[],
  zoneOf: ZoneOf = () => undefined,
  assignZones: AssignZones = () => new Map(),
  isOnSuspectNode: (pod: Pod) => boolean = () => false,
): SliceChanges {
  const families = familiesOf(service);
  const selected = pods.filter(({ metadata }) => selectsLabels(service.spec.selector, metadata.labels));
  const groups = new Map<
    string,
    { readonly addressType: IpFamily; readonly ports: SlicePorts; readonly endpoints: Map<string, Endpoint> }
  >();
  const suspectAddresses = new Set<string>();
  for (const addressType of families) {
    const avoided = podsToAvoid(service, selected, addressType, isOnSuspectNode);
    for (const pod of selected) {
      const isWithdrawn = avoided.has(pod) && !hasOwnName(service, pod);
      const endpoint = endpointOf(service, pod, addressType, zoneOf, isWithdrawn);
      if (endpoint === undefined) continue;
      if (avoided.has(pod)) suspectAddresses.add(endpoint.addresses[0]!);
      const ports = portsOf(service, pod);
      const key = groupKey({ addressType, ports });
      groups
        .getOrInsertComputed(key, () => ({ addressType, ports, endpoints: new Map<string, Endpoint>() }))
        .endpoints.set(pod.metadata.uid, endpoint);
    }
    if (!hasAutoTopology(service)) continue;
    const ofFamily = [...groups.values()].filter((group) => group.addressType === addressType);
    addZoneHints(ofFamily, assignZones);
  }
  const { name, namespace = '' } = service.metadata;
  const template = {
    service: name,
    namespace,
    labels: labelsOf(service),
    owner: controllerReference(service),
    placeholderTypes: families,
    suspectAddresses,
    keyOf: ({ targetRef }: Endpoint): string => targetRef?.uid ?? '',
  };
  return sliceChanges(template, [...groups.values()], slices);
}

/** Returns the ready pods on suspect nodes for which each port has a ready substitute on another node. */
export function podsToAvoid(
  service: Service,
  pods: readonly Pod[],
  family: IpFamily,
  isOnSuspectNode: (pod: Pod) => boolean,
): ReadonlySet<Pod> {
  const { publishNotReadyAddresses, internalTrafficPolicy, type = 'ClusterIP' } = service.spec;
  const isNodeLocal = internalTrafficPolicy === 'Local' && type === 'ClusterIP';
  if (publishNotReadyAddresses === true || isNodeLocal || !pods.some(isOnSuspectNode)) return new Set();
  const ready = pods.filter(
    (pod) => endpointOf(service, pod, family, () => undefined, false)?.conditions?.ready === true,
  );
  const portNamesOf = (pod: Pod): readonly string[] => portsOf(service, pod).map(({ name = '' }) => name);
  const substitutes = ready.filter((pod) => !isOnSuspectNode(pod));
  if (substitutes.length === 0) return new Set();
  const served = new Set(substitutes.flatMap(portNamesOf));
  return new Set(
    ready.filter((pod) => isOnSuspectNode(pod) && portNamesOf(pod).every((name) => served.has(name))),
  );
}

/** Such an endpoint stays ready, because no other pod can stand in for a DNS name such as `web-0.web`. */
export function hasOwnName({ metadata, spec }: Service, pod: Pod): boolean {
  return spec.clusterIP === 'None' && pod.spec.hostname !== undefined && pod.spec.subdomain === metadata.name;
}

function addZoneHints(
  groups: readonly { endpoints: Map<string, Endpoint> }[],
  assignZones: AssignZones,
): void {
  const all = groups.flatMap(({ endpoints }) => [...endpoints.values()]);
  const zones = assignZones(all.filter(({ conditions }) => conditions?.ready === true));
  for (const { endpoints } of groups) {
    for (const [uid, endpoint] of endpoints) {
      const name = zones.get(endpoint);
      if (name !== undefined) endpoints.set(uid, { ...endpoint, hints: { forZones: [{ name }] } });
    }
  }
}

/** Resolves the Service's ports for a pod. A named port that the pod lacks is omitted. */
export function portsOf(service: Service, pod: Pod): SlicePorts {
  const ports = service.spec.ports ?? [];
  const named = ports.some(({ targetPort }) => typeof targetPort === 'string')
    ? namedPortsOf(pod)
    : undefined;
  return ports.flatMap((port) => resolvePort(port, named));
}

/** Maps `NAME/PROTOCOL` to the number of the first such container port. */
function namedPortsOf({ spec: { containers, initContainers = [] } }: Pod): ReadonlyMap<string, number> {
  const ports = [...containers, ...initContainers.filter(isSidecar)].flatMap(
    (container) => container.ports ?? [],
  );
  return new Map(
    ports
      .toReversed()
      .map(({ name = '', protocol = 'TCP', containerPort }) => [`${name}/${protocol}`, containerPort]),
  );
}

/** Returns the Service's IP families. A Service that predates dual stack has the family of its cluster IP. */
function familiesOf({ spec }: Service): readonly IpFamily[] {
  if (spec.ipFamilies !== undefined && spec.ipFamilies.length > 0) return spec.ipFamilies;
  return [ipOf(spec.clusterIP ?? '')?.family ?? 'IPv4'];
}

function endpointOf(
  service: Service,
  pod: Pod,
  family: IpFamily,
  zoneOf: ZoneOf,
  isWithdrawn: boolean,
): Endpoint | undefined {
  const ips = pod.status?.podIPs?.map(({ ip }) => ip) ?? [pod.status?.podIP ?? ''];
  const address = ips.find((ip) => ipOf(ip)?.family === family);
  if (address === undefined || isPodTerminal(pod)) return undefined;
  const { name, namespace = '', uid } = pod.metadata;
  const { nodeName, hostname, subdomain } = pod.spec;
  const terminating = isPodTerminating(pod);
  const publishNotReady = service.spec.publishNotReadyAddresses === true;
  // Some ingress controllers read `serving` instead of `ready`.
  const serving = isPodReady(pod) && !isWithdrawn;
  const ready = publishNotReady || (serving && !terminating);
  const zone = nodeName === undefined ? undefined : zoneOf(nodeName);
  const hints = ready && !hasAutoTopology(service) ? hintsOf(service, nodeName, zone) : undefined;
  return {
    addresses: [address],
    conditions: { ready, serving, terminating },
    // The pod's host name in the cluster DNS, as in `web-0.web`.
    ...(hostname !== undefined && subdomain === service.metadata.name && { hostname }),
    ...(nodeName !== undefined && { nodeName }),
    ...(zone !== undefined && { zone }),
    ...(hints !== undefined && { hints }),
    targetRef: { kind: 'Pod', namespace, name, uid },
  };
}

/** Returns the topology hints for an endpoint, if the Service sets `trafficDistribution`. */
function hintsOf(
  { spec }: Service,
  nodeName: string | undefined,
  zone: string | undefined,
): Endpoint['hints'] {
  const distribution = spec.trafficDistribution;
  const isNode = distribution === 'PreferSameNode' && nodeName !== undefined;
  if (distribution === undefined || (zone === undefined && !isNode)) return undefined;
  return {
    ...(zone !== undefined && { forZones: [{ name: zone }] }),
    ...(isNode && { forNodes: [{ name: nodeName }] }),
  };
}

function resolvePort(port: ServicePort, named: ReadonlyMap<string, number> | undefined): SlicePorts {
  const { name = '', protocol = 'TCP', appProtocol } = port;
  const at = (number: number): SlicePorts => [
    { name, port: number, protocol, ...(appProtocol !== undefined && { appProtocol }) },
  ];
  const target = port.targetPort ?? port.port;
  if (typeof target === 'number') return at(target === 0 ? port.port : target);
  const found = named?.get(`${target}/${protocol}`);
  return found === undefined ? [] : at(found);
}

function labelsOf(service: Service): Readonly<Record<string, string>> {
  return {
    ...inheritedLabels(service),
    [serviceNameLabel]: service.metadata.name,
    [managedByLabel]: managedBy,
  };
}
