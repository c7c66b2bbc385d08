/** Describes the requests that fail because of how the application's objects route them. */

import { allContainers } from '../../../src/api/pods/all-containers.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { services, statefulSets } from '../../../src/client/resources.ts';
import { isKind, objectLabel, type ClusterState } from '../cluster-state.ts';
import { declaredPorts } from '../containers/pod-ports.ts';
import type { Bottleneck } from '../load/capacity.ts';
import { workloadOf } from '../pod-owner.ts';
import { blame, type Diagnosis, type Explanation } from '../service-report.ts';
import type { Call } from './dependencies.ts';
import type { Denial, Route } from './network-policies.ts';

export interface RequestFailure {
  /** The time of the hops that the request passed before it was refused. */
  readonly delayMillis?: number;
  readonly error: string;
  /** Set if the cause lies on the request's route, and not in the state of the Service's pods. */
  readonly diagnosis?: Diagnosis;
  /** Set if the client gets no response, so that it waits for its timeout. */
  readonly isSilent?: boolean;
  /** The status of the response, if there is one. */
  readonly status?: number | undefined;
  /** Set if the result of a request to another endpoint cannot be computed, but only tried. */
  readonly isOfServer?: boolean;
  /** Set if a NetworkPolicy dropped the request. */
  readonly isDenied?: boolean;
  /** Set if the server stopped while it had the request. */
  readonly isReset?: boolean;
  /** Set if too few of the Service's pods were up. */
  readonly quorum?: { readonly needed: number; readonly available: number };
}

const clientTexts: Readonly<Record<Route, string>> = {
  proxy: 'any client',
  ingress: 'the ingress controller',
  'load-balancer': 'the load balancer',
};

function failure(culprit: ApiObject, explanation: Explanation): RequestFailure {
  return { error: explanation.cause, diagnosis: blame(culprit, explanation) };
}

export function portsOf({ spec }: Pick<Pod, 'spec'>): readonly number[] {
  return allContainers(spec).flatMap(declaredPorts);
}

export function deniedByPolicy(
  { policy, direction }: Denial,
  client: Pod | Route,
  server: Pod,
  port: number,
  state: ClusterState,
): RequestFailure {
  const from = typeof client === 'string' ? clientTexts[client] : objectLabel(workloadOf(client, state));
  const to = objectLabel(workloadOf(server, state));
  return failure(policy, {
    reason: 'network-policy',
    cause: `NetworkPolicy ${policy.metadata.name} does not allow connections from ${from} to port ${port} of ${to}`,
    remedy: `add an ${direction.toLowerCase()} rule for them, with the port of the pod`,
    details: { direction, port, from: typeof client === 'string' ? client : from, to },
  });
}

export function impairedBy(experiment: string, server: ApiObject): RequestFailure {
  return failure(server, {
    reason: 'chaos',
    cause: `requests to ${server.metadata.name} failed during ${experiment}`,
    details: { experiment },
  });
}

/** `problem` is what the server did, as a predicate. */
export function failedInProgram(
  pod: Pod,
  container: Container,
  state: ClusterState,
  problem: string,
): RequestFailure {
  const workload = workloadOf(pod, state);
  const cause = `container ${container.name} of ${workload.metadata.name} ${problem}`;
  return { ...failure(workload, { reason: 'server-error', cause }), isOfServer: true };
}

/** `symptom` is what the server did with a request, as a predicate. */
export function overloaded(
  server: ApiObject,
  symptom: string,
  { clause, remedy }: Bottleneck,
): RequestFailure {
  const cause = `${server.metadata.name} ${symptom}, because ${clause}`;
  return { ...failure(server, { reason: 'overload', cause, remedy }), isOfServer: true, status: 503 };
}

export function dnsBlocked({ policy }: Denial, client: ApiObject): RequestFailure {
  return failure(policy, {
    reason: 'dns-blocked',
    cause: `NetworkPolicy ${policy.metadata.name} blocks the DNS queries of ${client.metadata.name}`,
    remedy: 'allow egress to kube-system on port 53, for UDP and TCP',
    details: { from: objectLabel(client) },
  });
}

export function dnsDown(client: ApiObject, service: string, problem: string): RequestFailure {
  const cause = `${client.metadata.name} could not resolve names, because the DNS Service ${service} ${problem}`;
  return { error: cause, diagnosis: { ...dependencyFailed(client, service, false), cause } };
}

export function wrongResolver({ spec }: Pod, client: ApiObject, { service }: Call): RequestFailure {
  const isHost = spec.hostNetwork === true;
  const dnsPolicy = isHost ? 'ClusterFirstWithHostNet' : 'ClusterFirst';
  return failure(client, {
    reason: 'dns-policy',
    cause: `${client.metadata.name} cannot resolve ${service}, because with ${isHost ? 'hostNetwork' : 'dnsPolicy Default'} it uses the node's DNS servers`,
    remedy: `set dnsPolicy to ${dnsPolicy}`,
    details: { dnsPolicy },
  });
}

export function unknownName(
  client: ApiObject,
  { service, namespace }: Call,
  state: ClusterState,
): RequestFailure {
  const other = state.list(services).find(({ metadata }) => metadata.name === service);
  if (other === undefined) return { error: `Service ${service} does not exist` };
  const host = `${service}.${other.metadata.namespace}`;
  return failure(client, {
    reason: 'dns-name',
    cause: `${client.metadata.name} cannot resolve ${service}, because the namespace ${namespace ?? client.metadata.namespace} has no such Service`,
    remedy: `use the name ${host}`,
    details: { service, host },
  });
}

export function unknownPort(
  client: ApiObject,
  service: Service,
  port: number | string,
  reason: 'service-port' | 'ingress-backend' = 'service-port',
): RequestFailure {
  const ports = (service.spec.ports ?? []).map((one) => one.port).join(', ');
  return failure(client, {
    reason,
    cause: `${client.kind} ${client.metadata.name} sends requests to port ${port} of Service ${service.metadata.name}, which has only ${ports}`,
    remedy: 'use a port of the Service',
    details: { service: service.metadata.name, port, ports },
  });
}

export function wrongTargetPort(
  service: Service,
  { port, targetPort = port }: ServicePort,
  pod: Pick<Pod, 'spec'>,
): RequestFailure {
  const declared = portsOf(pod).join(', ');
  return failure(service, {
    reason: 'target-port',
    cause: `Service ${service.metadata.name} sends requests to targetPort ${targetPort}, on which its pods do not listen${declared && `; they declare ${declared}`}`,
    remedy:
      "set the Service's targetPort to the container's port, or declare the port if the container serves it",
    details: { port, targetPort, declared },
  });
}

export function strayEndpoint(service: Service, stray: ApiObject, intended: ApiObject): RequestFailure {
  return failure(service, {
    reason: 'selector-overlap',
    cause: `the selector of Service ${service.metadata.name} also matches the pods of ${stray.kind} ${stray.metadata.name}, which do not serve its port`,
    remedy: `select a label that only the pods of ${intended.metadata.name} have`,
    details: { stray: objectLabel(stray), intended: objectLabel(intended) },
  });
}

export function noLocalEndpoint(service: Service, client: ApiObject): RequestFailure {
  return failure(service, {
    reason: 'traffic-policy',
    cause: `Service ${service.metadata.name} has internalTrafficPolicy Local, and no ready pod on a node of ${client.metadata.name}`,
    remedy: 'set internalTrafficPolicy to Cluster, or run a pod on every node',
    details: { from: objectLabel(client) },
  });
}

export function missingPeers(service: Service, member: ApiObject, peers: number): RequestFailure {
  const waits = `a pod of ${member.metadata.name} is not ready until DNS lists ${peers} of its members`;
  const reason = 'peer-discovery';
  if (service.spec.publishNotReadyAddresses !== true) {
    const cause = `${waits}, but the headless Service ${service.metadata.name} lists only ready pods`;
    return failure(service, { reason, cause, remedy: 'set publishNotReadyAddresses on the Service' });
  }
  if (!isKind(member, statefulSets) || member.spec.podManagementPolicy === 'Parallel')
    return { error: waits };
  const cause = `${waits}, but with podManagementPolicy OrderedReady the next pod waits for it`;
  return failure(member, { reason, cause, remedy: 'set podManagementPolicy to Parallel' });
}

export function mutualWait(client: ApiObject, service: string): Diagnosis {
  return {
    ...dependencyFailed(client, service, false),
    cause: `${client.metadata.name} waits at its start for Service ${service}, whose pods wait for it in turn`,
    remedy: 'let one of them start without the other',
  };
}

/** `service` is `namespace/name`. With `isPartial`, other endpoints of it still respond. */
export function dependencyFailed(client: ApiObject, service: string, isPartial: boolean): Diagnosis {
  const [namespace = '', name = ''] = service.split('/');
  const shown = namespace === client.metadata.namespace ? name : service;
  return {
    reason: 'dependency',
    cause: `${client.metadata.name} depends on ${shown}, which ${isPartial ? 'failed some requests' : 'was down'}`,
    remedy: `prevent the outage of ${shown}`,
    objects: [objectLabel(client)],
    culprit: { kind: 'Service', namespace, name },
    details: { service, from: objectLabel(client) },
  };
}
