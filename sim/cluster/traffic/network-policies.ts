/** Decides whether NetworkPolicies allow a connection, as the network plugin of a managed cluster does. */

import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { allContainers } from '../../../src/api/pods/all-containers.ts';
import type { NetworkPolicy, PolicyPeer, PolicyPort } from '../../../src/api/types/networking.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { namespaces, networkPolicies } from '../../../src/client/resources.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { PodLike } from '../containers/behaviour.ts';
import { stringsIn } from '../../manifests/placeholders.ts';

/** How a client that is not one of the application's pods reaches a Service. */
export const routes = ['proxy', 'ingress', 'load-balancer'] as const;
export type Route = (typeof routes)[number];

export interface Denial {
  /** The policy that comes closest to allowing the connection. */
  readonly policy: NetworkPolicy;
  readonly direction: 'Ingress' | 'Egress';
}

interface Destination {
  readonly pod: PodLike;
  readonly port: number;
  readonly protocol: 'TCP' | 'UDP';
}

const dnsPorts = [{ name: 'dns', containerPort: 53, protocol: 'UDP' }];
const clusterDns: Destination = {
  pod: {
    metadata: { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } },
    spec: { containers: [{ name: 'coredns', image: 'coredns', ports: dnsPorts }] },
  },
  port: 53,
  protocol: 'UDP',
};

const ingressControllers = /ingress|gateway|traefik|nginx|haproxy|envoy|kong/;
/** The pod addresses of the user's cluster are unknown, so every block that can contain them counts as a match. */
const podBlocks = /^(?:0\.0\.0\.0\/0|10\.|100\.|172\.|192\.168\.|169\.254\.)/;

export function connectionDenial(
  client: Pod | Route,
  server: Pod,
  port: number,
  state: ClusterState,
  protocol: Destination['protocol'] = 'TCP',
): Denial | undefined {
  const destination = { pod: server, port, protocol };
  if (typeof client === 'string')
    return denialAt(server, 'Ingress', destination, (peer) => mayDescribe(peer, client), state);
  if (client.metadata.uid === server.metadata.uid) return undefined;
  return (
    denialAt(client, 'Egress', destination, (peer) => describes(peer, client, server, state), state) ??
    denialAt(server, 'Ingress', destination, (peer) => describes(peer, server, client, state), state)
  );
}

export function dnsDenial(client: Pod, state: ClusterState): Denial | undefined {
  return denialAt(
    client,
    'Egress',
    clusterDns,
    (peer) => describes(peer, client, clusterDns.pod, state),
    state,
  );
}

function denialAt(
  pod: Pod,
  direction: Denial['direction'],
  destination: Destination,
  isPeer: (peer: PolicyPeer) => boolean,
  state: ClusterState,
): Denial | undefined {
  if (pod.spec.hostNetwork === true) return undefined;
  const policies = state
    .list(networkPolicies)
    .filter(
      ({ metadata, spec }) =>
        metadata.namespace === pod.metadata.namespace &&
        spec?.policyTypes?.includes(direction) === true &&
        matchesLabelSelector(spec.podSelector ?? {}, pod.metadata.labels),
    );
  const rulesOf = ({ spec }: NetworkPolicy) =>
    direction === 'Ingress'
      ? (spec?.ingress ?? []).map(({ from = [], ports = [] }) => ({ peers: from, ports }))
      : (spec?.egress ?? []).map(({ to = [], ports = [] }) => ({ peers: to, ports }));
  const isAllowed = policies
    .flatMap(rulesOf)
    .some(
      ({ peers, ports }) =>
        (peers.length === 0 || peers.some(isPeer)) &&
        (ports.length === 0 || ports.some((port) => coversPort(port, destination))),
    );
  const policy = policies.find((one) => rulesOf(one).length > 0) ?? policies[0];
  return isAllowed || policy === undefined ? undefined : { policy, direction };
}

function coversPort({ port, endPort, protocol = 'TCP' }: PolicyPort, to: Destination): boolean {
  if (protocol !== to.protocol) return false;
  if (typeof port !== 'string')
    return port === undefined || (port <= to.port && to.port <= (endPort ?? port));
  return allContainers(to.pod.spec).some(({ ports = [] }) =>
    ports.some(({ name, containerPort }) => name === port && containerPort === to.port),
  );
}

/** Reports whether a peer in a policy for the pod `selected` matches `other`. */
function describes(
  { podSelector = {}, namespaceSelector, ipBlock }: PolicyPeer,
  selected: Pod,
  other: PodLike,
  state: ClusterState,
): boolean {
  if (ipBlock !== undefined)
    return podBlocks.test(ipBlock.cidr) && ipBlock.except?.includes('10.0.0.0/8') !== true;
  const { namespace = '', labels } = other.metadata ?? {};
  const isInNamespace =
    namespaceSelector === undefined
      ? namespace === selected.metadata.namespace
      : matchesLabelSelector(namespaceSelector, state.get(namespaces, undefined, namespace)?.metadata.labels);
  return isInNamespace && matchesLabelSelector(podSelector, labels);
}

/** The labels and address of an outside client are unknown, so it matches every peer that can describe it. */
function mayDescribe({ ipBlock, namespaceSelector, podSelector }: PolicyPeer, route: Route): boolean {
  if (route === 'proxy' || ipBlock !== undefined) return true;
  // An ingress controller runs in a namespace of its own.
  if (route === 'load-balancer' || namespaceSelector === undefined) return false;
  const words = [podSelector, namespaceSelector].flatMap((one) => [
    ...Object.keys(one?.matchLabels ?? {}),
    ...stringsIn(one),
  ]);
  return stringsIn(podSelector).length === 0 || words.some((word) => ingressControllers.test(word));
}
