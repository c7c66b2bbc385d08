import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { findBehaviour, hasLabels, probeKinds, type Behaviour, type PodLike } from './behaviour.ts';

/**
 * Returns the ports on which a container listens. Each port of a pod belongs to one container: the first whose
 * behaviour names it, or else that declares it, or else whose probes or hooks use it. Unless its behaviour
 * names ports, the pod's first container also serves the remaining target ports of the pod's Services
 * that `mayServe` accepts.
 */
export function servedPorts(
  pod: PodLike,
  name: string,
  behaviours: readonly Behaviour[],
  services: Iterable<Service>,
  mayServe: (targetPort: number) => boolean = () => true,
): readonly number[] {
  const owners = new Map<number, string>();
  const assign = (container: Container, ports: readonly number[]): void => {
    for (const port of ports) if (!owners.has(port)) owners.set(port, container.name);
  };
  const unrestricted: Container[] = [];
  for (const container of lastingContainers(pod)) {
    const port = findBehaviour(behaviours, pod, container)?.port;
    if (port === undefined) unrestricted.push(container);
    else assign(container, [port].flat());
  }
  for (const container of unrestricted) assign(container, declaredPorts(container));
  for (const container of unrestricted) assign(container, handlerPorts(container));
  const [main] = pod.spec.containers;
  if (main !== undefined && unrestricted.includes(main))
    for (const service of services)
      if (selects(service, pod)) assign(main, targetPorts(service).filter(mayServe));
  return [...owners].flatMap(([port, owner]) => (owner === name ? [port] : []));
}

/** Returns the regular containers and the sidecars. */
export function lastingContainers({
  spec: { containers, initContainers = [] },
}: PodLike): readonly Container[] {
  return [...containers, ...initContainers.filter(isSidecar)];
}

export function siblingsOf(pod: PodLike, container: Container): readonly Container[] {
  return lastingContainers(pod).filter((one) => one !== container);
}

export function selects(
  { metadata, spec: { selector = {} } }: Service,
  pod: Pick<PodLike, 'metadata'>,
): boolean {
  const isSameNamespace = metadata.namespace === pod.metadata?.namespace;
  return isSameNamespace && Object.keys(selector).length > 0 && hasLabels(pod, selector);
}

/** Reports whether the StatefulSet controller gives each pod its own value of this label. */
export function isPodIdentity(label: string): boolean {
  return /^(?:statefulset|apps)\.kubernetes\.io\//.test(label);
}

export function declaredPorts({ ports = [] }: Container): readonly number[] {
  return ports.filter(isTcp).map(({ containerPort }) => containerPort);
}

/** Named ports are left out, here and for Services, because a container declares them. */
export function handlerPorts(container: Container): readonly number[] {
  const probes = probeKinds.map((kind) => container[`${kind}Probe`]);
  const { postStart, preStop } = container.lifecycle ?? {};
  return [
    ...probes.map((probe) => probe?.httpGet ?? probe?.tcpSocket ?? probe?.grpc),
    postStart?.httpGet,
    preStop?.httpGet,
  ]
    .map((action) => Number(action?.port))
    .filter((port) => Number.isInteger(port));
}

export function targetPorts({ spec: { ports = [] } }: Service): readonly number[] {
  return ports
    .filter(isTcp)
    .map(({ port, targetPort = port }) => targetPort)
    .filter((port) => typeof port === 'number');
}

/** Reports whether a TCP port of a Service leads to one that the pod declares, or the pod declares none. */
export function fitsPod(servicePort: ServicePort, pod: PodLike): boolean {
  const { port, targetPort = port } = servicePort;
  const declared = lastingContainers(pod).flatMap(({ ports = [] }) => ports);
  if (!isTcp(servicePort)) return false;
  if (declared.length === 0) return typeof targetPort === 'number';
  return declared.some(({ name, containerPort }) => name === targetPort || containerPort === targetPort);
}

function isTcp({ protocol = 'TCP' }: { readonly protocol?: string }): boolean {
  return protocol === 'TCP';
}
