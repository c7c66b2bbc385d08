import { isNodeReady, isNodeSuspect } from '../../../src/api/nodes/node-state.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import { isSuspectEndpoint } from '../../../src/api/services/suspect-addresses.ts';
import { acceptsHolder, grantedIpOf } from '../../../src/api/services/virtual-ips.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { LoadBalancerIngress, Service } from '../../../src/api/types/service.ts';
import { parseIp } from '../../../src/base/ip.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { endpointSlices, nodes, services } from '../../../src/client/resources.ts';
import { isKind, objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { mismatch, type Snapshot } from '../checkers/cluster/convergence/snapshot.ts';
import { familyOf, slicesOf } from '../checkers/cluster/endpoint-rules.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

export const loadBalancerRules = [
  defineGoal({
    name: 'load-balancers-assigned',
    requires: 'A load balancer whose ports are free has the addresses of all nodes that can serve it.',
    of: ['service-lb-controller'],
    appliesTo: (one) => isKind(one, services) && one.spec.type === 'LoadBalancer',
    *find(snapshot) {
      const { state } = snapshot;
      const all = state.list(services);
      const hasRelays = state
        .list(nodes)
        .flatMap(({ status }) => status?.addresses ?? [])
        .some(({ type, address }) => type === 'ExternalIP' && address === '127.0.0.1');
      const canRelay = (one: Service) =>
        hasRelays &&
        grantedIpOf(one) === undefined &&
        (one.spec.ports ?? []).every(({ nodePort }) => nodePort !== undefined);
      // A relayed Service has no port on the nodes. While it has no address, its status does not show whether it is one.
      const mayHold = (one: Service) => isGranted(one) && relayIpOf(one) === undefined;
      const holds = (one: Service) => mayHold(one) && (isServed(one) || !canRelay(one));
      for (const service of all) {
        const ingress = ingressOf(service);
        // Another controller has written these addresses.
        if (ingress.length > 0 && reasonOf(service) === undefined) continue;
        if (reasonOf(service) === 'AddressUnavailable' && ingress.length === 0) continue;
        // Only the API model, which has no allocator, lets two Services share a node port.
        const own = service.spec.ports?.filter(({ port }) => nodePortsOf(service).includes(port));
        if (own?.some(({ port }) => all.some((one) => one !== service && nodePortsOf(one).includes(port))))
          continue;
        const isFree = !isTaken(service, all, isGranted(service) ? holds : mayHold, state);
        const isDue = isManaged(service) && (isFree || canRelay(service));
        yield* mismatch(service, 'having its ports', isGranted(service), isDue);
        const blockers = snapshot.pods.filter((pod) => hasHostPortOf(service, pod));
        const isRelayed =
          canRelay(service) && (!isFree || blockers.length > 0 || relayIpOf(service) !== undefined);
        const serving = [...snapshot.nodes.values()].filter(
          (node) =>
            isDue &&
            (isRelayed || !blockers.some(({ spec }) => spec.nodeName === node.metadata.name)) &&
            addressesOf(node, service, snapshot).length > 0,
        );
        if (isRelayed) {
          yield* relayDiscrepancies(service, serving, all);
          continue;
        }
        const virtualIp = grantedIpOf(service);
        if (virtualIp !== undefined) {
          yield* holderDiscrepancies(service, virtualIp, serving, all);
          continue;
        }
        const trusted = serving.filter((node) => !isNodeSuspect(node) || serving.every(isNodeSuspect));
        const ips = new Set(trusted.flatMap((node) => addressesOf(node, service, snapshot)));
        yield* ingressDiscrepancies(service, [...ips]);
      }
    },
  }),
  defineWriteRule({
    name: 'keeps-served-ports',
    requires: 'A load balancer does not lose a port that it serves to one that only asks for it.',
    of: ['service-lb-controller'],
    ref: services,
    check({ object, previous, view, state }) {
      if (!isServed(previous!) || reasonOf(object) !== 'PortUnavailable') return undefined;
      // A Service that moves to another address asks for its ports again.
      if (grantedIpOf(previous!) !== grantedIpOf(object)) return undefined;
      const isJustified = view.lists(services).some((all) => isTaken(object, all, isServed, state));
      return isJustified ? undefined : `withdrew the ports of ${objectLabel(object)}`;
    },
  }),
];

/** Every node of a run with virtual IPs is a server. Services that share an address also restrict its holders. */
function* holderDiscrepancies(
  service: Service,
  ip: string,
  serving: readonly Node[],
  all: readonly Service[],
) {
  const hasIngress = ingressOf(service).length > 0;
  const isShared = all.some((one) => one !== service && grantedIpOf(one) === ip);
  if (hasIngress || !isShared) yield* ingressDiscrepancies(service, serving.length > 0 ? [ip] : []);
  const candidates = ['node-1', 'node-2'].filter((name) => acceptsHolder(service, name));
  const unfit = candidates.filter((name) => !serving.some(({ metadata }) => metadata.name === name));
  if (hasIngress) yield* mismatch(service, 'the candidates that cannot serve it', unfit, []);
}

function* relayDiscrepancies(service: Service, serving: readonly Node[], all: readonly Service[]) {
  const ip = relayIpOf(service);
  yield* ingressDiscrepancies(service, serving.length > 0 ? [ip ?? 'a relay'] : []);
  const sharers = all.filter((one) => one !== service && ip !== undefined && relayIpOf(one) === ip);
  yield* mismatch(service, 'the Services that share its relay', sharers.map(keyOf), []);
}

function ingressDiscrepancies(service: Service, ips: readonly string[]) {
  const actual = ingressOf(service).map((one) => `${one.ip} ${portsOf(one)}`);
  const expected = ips.map((ip) => `${ip} ${portsOf(service.spec)}`);
  return mismatch(service, 'its ingress', actual, expected);
}

/** Relays have the loopback addresses after that of the nodes. */
function relayIpOf(service: Service): string | undefined {
  const { ip = '', ipMode } = ingressOf(service)[0] ?? {};
  return ipMode === 'Proxy' && ip.startsWith('127.0.0.') && ip !== '127.0.0.1' ? ip : undefined;
}

function portsOf({ ports = [] }: Service['spec'] | LoadBalancerIngress): string[] {
  return ports.map(({ port, protocol }) => `${port}/${protocol}`);
}

export const reasonOf = ({ status }: Service) =>
  status?.conditions?.find(({ type }) => type === 'drydock.dev/LoadBalancerReady')?.reason;
const ingressOf = ({ status }: Service) => status?.loadBalancer?.ingress ?? [];
const nodePortsOf = ({ spec }: Service) => [
  spec.healthCheckNodePort,
  ...(spec.ports ?? []).map((one) => one.nodePort),
];
const isManaged = ({ spec }: Service) => spec.type === 'LoadBalancer' && spec.loadBalancerClass === undefined;
const isGranted = (service: Service) =>
  !['PortUnavailable', 'AddressUnavailable'].includes(reasonOf(service) ?? 'PortUnavailable');
const isServed = ({ spec, status }: Service) =>
  portsOf(spec).every((port) => portsOf(status?.loadBalancer?.ingress?.[0] ?? {}).includes(port));

function isTaken(service: Service, all: readonly Service[], holds: typeof isServed, state: ClusterState) {
  const others = all.filter((one) => keyOf(one) !== keyOf(service));
  const used = new Set([
    ...(state.model?.reservedPorts?.keys() ?? []),
    ...state.list(nodes).map(({ status }) => `${status?.daemonEndpoints?.kubeletEndpoint?.Port}/TCP`),
    ...all.map(({ spec }) => `${spec.healthCheckNodePort}/TCP`),
    ...others.flatMap(({ spec }) => spec.ports ?? []).map((one) => `${one.nodePort}/${one.protocol}`),
    ...others
      .filter((one) => holds(one) && grantedIpOf(one) === grantedIpOf(service))
      .flatMap(({ spec }) => portsOf(spec)),
  ]);
  return portsOf(service.spec).some((port) => used.has(port));
}

function hasHostPortOf(service: Service, pod: Pod): boolean {
  if (isPodTerminal(pod)) return false;
  return pod.spec.containers
    .flatMap(({ ports = [] }) => ports)
    .filter(({ hostIP = '' }) => !/^(127\.|::1$)/.test(hostIP))
    .some((one) => portsOf(service.spec).includes(`${one.hostPort}/${one.protocol}`));
}

/** Returns the addresses under which a node can serve a Service, if its ports are free there. */
function addressesOf(node: Node, service: Service, snapshot: Snapshot): string[] {
  const { name, labels = {} } = node.metadata;
  const { externalTrafficPolicy, ipFamilies = ['IPv4'] } = service.spec;
  if (!isNodeReady(node) || 'node.kubernetes.io/exclude-from-external-load-balancers' in labels) return [];
  const hasEndpoint = slicesOf(service, snapshot.state.list(endpointSlices)).some((slice) =>
    slice.endpoints
      ?.filter(({ nodeName }) => nodeName === name)
      .some(
        (one) => one.conditions?.ready !== false || one.conditions.serving || isSuspectEndpoint(slice, one),
      ),
  );
  if (externalTrafficPolicy === 'Local' && !hasEndpoint) return [];
  const valid = (node.status?.addresses ?? []).filter(({ address }) => parseIp(address));
  const wanted = valid.some(({ type }) => type === 'ExternalIP') ? 'ExternalIP' : 'InternalIP';
  return valid.flatMap(({ type, address }) =>
    type === wanted && ipFamilies.includes(familyOf(address)) ? address : [],
  );
}
