import { equalJson } from '../../api/formats/json.ts';
import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Node, ResourceList } from '../../api/types/node.ts';
import type { Container, Pod, PodSpec } from '../../api/types/pod.ts';
import { isExtendedResource } from '../../api/validation/resource-names.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { Lister } from '../../client/informer.ts';
import type { DeviceInventory } from '../devices/inventory.ts';
import { isEvictable } from '../eviction/eviction.ts';
import type { HostPort, PodSandbox, ResourceGrant } from '../runtime/runtime.ts';
import { checkPodFit, checkResourceFit, osMismatch, requestsMore } from './fit.ts';
import { checkPodNames } from './paths.ts';
import { hostPortsOf } from './sandbox-config.ts';
import { qosClassOf, type PodFailure } from './status.ts';
import { checkSysctls } from './sysctls.ts';

/** The view of a pod worker that admission needs. */
export interface AdmissionCandidate {
  readonly pod: Pod;
  readonly isTerminating: boolean;
}

/** Tracks the resources allocated to admitted pods, and decides whether to admit another. */
export class PodAdmission {
  /** Returns the message with which node pressure rejects a pod, regardless of free resources. */
  pressureRejectionFor: (pod: Pod) => string | undefined = () => undefined;
  readonly #nodeName: string;
  readonly #cached: Lister<Node>;
  readonly #nodes: ResourceClient<Node>;
  readonly #devices: DeviceInventory | undefined;
  /** The admitted pods and the resources allocated to each. A pending resize is not counted. */
  readonly #allocations = new Map<AdmissionCandidate, PodSpec>();
  /** The pods that have a worker, but no allocation. */
  readonly #undecided = new Set<AdmissionCandidate>();
  /** The pods whose resize is pending, longest waiting first. */
  readonly #resizing = new Set<AdmissionCandidate>();

  constructor(
    nodeName: string,
    cached: Lister<Node>,
    nodes: ResourceClient<Node>,
    devices?: DeviceInventory,
  ) {
    this.#nodeName = nodeName;
    this.#cached = cached;
    this.#nodes = nodes;
    this.#devices = devices;
  }

  register(candidate: AdmissionCandidate): void {
    this.#undecided.add(candidate);
  }

  /** Readmits the pods that have a sandbox, so that a new pod cannot take their resources after a kubelet restart. */
  readmitStarted(sandboxes: readonly PodSandbox[]): void {
    if (this.#undecided.size === 0) return;
    const byUid = new Map(sandboxes.map((sandbox) => [sandbox.config.uid, sandbox]));
    for (const candidate of this.#undecided) {
      const sandbox = byUid.get(candidate.pod.metadata.uid);
      if (!candidate.isTerminating && sandbox !== undefined) this.readmit(candidate, sandbox);
    }
  }

  /** Admits a pod without checks, because it was already admitted, for example before a kubelet restart. */
  readmit(candidate: AdmissionCandidate, sandbox?: PodSandbox): void {
    this.#undecided.delete(candidate);
    if (!this.#allocations.has(candidate))
      this.#allocations.set(candidate, allocatedTo(candidate.pod, sandbox?.config.grant));
  }

  /** Returns the pod's spec with the resources that it was granted, or undefined if it was not admitted. */
  allocationOf(candidate: AdmissionCandidate): PodSpec | undefined {
    return this.#allocations.get(candidate);
  }

  release(candidate: AdmissionCandidate): void {
    this.#undecided.delete(candidate);
    this.#allocations.delete(candidate);
    this.#resizing.delete(candidate);
  }

  /**
   * Admits the pod, or returns why it is rejected. Static pods and pods with system priorities are always
   * admitted. Rejects if the API server is unavailable.
   */
  async admit(candidate: AdmissionCandidate): Promise<PodFailure | undefined> {
    if (!this.#allocations.has(candidate) && isEvictable(candidate.pod)) {
      const cached = this.#cached.get(this.#nodeName);
      // A rejection is permanent and the cache may lack a label that the scheduler saw, so confirm it with a
      // fresh read.
      const fitsCachedNode = cached !== undefined && this.#rejection(candidate, cached) === undefined;
      const rejection = fitsCachedNode
        ? undefined
        : this.#rejection(candidate, await this.#nodes.get(this.#nodeName));
      if (rejection !== undefined) return rejected(rejection);
    }
    this.readmit(candidate);
    return undefined;
  }

  /**
   * Allocates an admitted pod's current requests, or returns a message naming the resource that is
   * insufficient. Pending resizes that take precedence are granted first, if they fit.
   */
  reallocate(candidate: AdmissionCandidate): string | undefined {
    const allocated = this.#allocations.get(candidate);
    if (allocated === undefined || equalJson(allocated, candidate.pod.spec)) {
      this.#resizing.delete(candidate);
      return undefined;
    }
    const queue = [...this.#resizing.add(candidate)].toSorted(compareResizes);
    for (const other of queue.slice(0, queue.indexOf(candidate))) this.#grantResize(other);
    return this.#grantResize(candidate);
  }

  #grantResize(candidate: AdmissionCandidate): string | undefined {
    const shortfall = this.#shortfallOf(candidate);
    if (shortfall !== undefined) return shortfall;
    this.#allocations.set(candidate, candidate.pod.spec);
    this.#resizing.delete(candidate);
    return undefined;
  }

  #shortfallOf(candidate: AdmissionCandidate): string | undefined {
    const { spec } = candidate.pod;
    if (!requestsMore(spec, this.#allocations.get(candidate) ?? spec)) return undefined;
    const node = this.#cached.get(this.#nodeName);
    if (node === undefined) return "node is not in the kubelet's cache yet";
    // Extended resources cannot be resized, so an unhealthy device must not defer a resize.
    const resizable = Object.entries(node.status?.allocatable ?? {}).filter(
      ([name]) => !isExtendedResource(name),
    );
    return checkResourceFit(
      spec,
      withAllocatable(node, Object.fromEntries(resizable)),
      this.#otherSpecs(candidate),
    )?.message;
  }

  #rejection(candidate: AdmissionCandidate, node: Node): PodFailure | undefined {
    const message = this.pressureRejectionFor(candidate.pod);
    const allocatable = {
      ...node.status?.allocatable,
      ...this.#devices?.admissible(node.status?.capacity ?? {}),
    };
    return message === undefined
      ? checkPodFit(candidate.pod.spec, withAllocatable(node, allocatable), this.#otherSpecs(candidate))
      : { reason: 'Evicted', message };
  }

  #otherSpecs(candidate: AdmissionCandidate): readonly PodSpec[] {
    return [...this.#allocations]
      .filter(([other]) => other !== candidate && !other.isTerminating)
      .map(([, spec]) => spec);
  }
}

/**
 * Returns why the pod's names, sysctls or OS are unsafe, or undefined. This check also applies to static and
 * critical pods.
 */
export function checkPodSafety(pod: Pod, allowedSysctls: readonly string[] = []): PodFailure | undefined {
  // Pod Security exempts Windows pods from its Linux checks, and any pod can name a system priority class.
  if (pod.spec.os?.name === 'windows') return rejected(osMismatch);
  const failure = checkPodNames(pod) ?? checkSysctls(pod.spec, allowedSysctls);
  return failure && rejected(failure);
}

/** Returns the component of the cluster that uses a port of the node, such as `the kubelet`. */
export type FindPortUser = (port: HostPort) => string | undefined;

/** Returns why a pod may not have one of its host ports, or undefined. It also applies to static and critical pods. */
export function checkHostPorts(pod: Pod, findUser: FindPortUser | undefined): PodFailure | undefined {
  for (const port of hostPortsOf(pod)) {
    const user = findUser?.(port);
    if (user === undefined) continue;
    const message = `${user} uses the node's port ${port.hostPort}/${port.protocol}: choose another hostPort`;
    return rejected({ reason: 'NodePorts', message });
  }
  return undefined;
}

/** Orders resizes by descending priority, and then puts Guaranteed pods first. */
function compareResizes({ pod: a }: AdmissionCandidate, { pod: b }: AdmissionCandidate): number {
  const qosRankOf = (pod: Pod): number => (qosClassOf(pod) === 'Guaranteed' ? 1 : 0);
  return (b.spec.priority ?? 0) - (a.spec.priority ?? 0) || qosRankOf(b) - qosRankOf(a);
}

function withAllocatable(node: Node, allocatable: ResourceList): Node {
  return { ...node, status: { ...node.status, allocatable } };
}

function rejected(failure: PodFailure): PodFailure {
  return { ...failure, message: `Pod was rejected: ${failure.message}` };
}

/** Returns the record of an allocation that a new sandbox keeps. */
export function grantOf(spec: PodSpec): ResourceGrant {
  const containers = allContainers(spec).map(({ name, resources = {} }) => [name, resources] as const);
  return { containers: Object.fromEntries(containers), ...(spec.resources && { pod: spec.resources }) };
}

function withGrant(spec: PodSpec, grant: ResourceGrant): PodSpec {
  const granted = (container: Container): Container => ({
    ...container,
    resources: grant.containers[container.name] ?? {},
  });
  const { resources: _, ...rest } = spec;
  return {
    ...rest,
    ...(grant.pod && { resources: grant.pod }),
    containers: spec.containers.map(granted),
    initContainers: (spec.initContainers ?? []).map(granted),
  };
}

/**
 * Returns the pod's spec with the resources that it had before a kubelet restart. Its status records them, and
 * until the first status its sandbox does.
 */
function allocatedTo({ metadata, spec, status }: Pod, grant: ResourceGrant | undefined): PodSpec {
  const statuses = allContainerStatuses(status);
  if (statuses.length === 0) return grant === undefined ? spec : withGrant(spec, grant);
  const allocated = (container: Container): Container => {
    const reported = statuses.find(({ name }) => name === container.name);
    if (reported?.resources !== undefined) return { ...container, resources: reported.resources };
    if (reported === undefined || (metadata.generation ?? 1) === 1) return container;
    // A container that is not running has no applied resources, and its spec may have changed since the grant.
    return {
      ...container,
      resources: { ...container.resources, requests: reported.allocatedResources ?? {} },
    };
  };
  return {
    ...spec,
    ...(spec.resources && status?.resources && { resources: status.resources }),
    containers: spec.containers.map(allocated),
    initContainers: (spec.initContainers ?? []).map(allocated),
  };
}
