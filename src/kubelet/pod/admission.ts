import { equalJson } from '../../api/formats/json.ts';
import { allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Container, Node, Pod, PodSpec } from '../../api/types/core.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { Lister } from '../../client/informer.ts';
import { isEvictable } from '../eviction/eviction.ts';
import { misfitOf, shortfallOf } from './fit.ts';
import { checkPodNames } from './paths.ts';
import type { PodFailure } from './status.ts';
import { checkSysctls } from './sysctls.ts';

/** The view of a pod worker that admission needs. */
export interface Tenant {
  readonly pod: Pod;
  readonly isEnding: boolean;
}

/** Tracks the resources allocated to admitted pods, and decides whether to admit another. */
export class PodAdmission {
  /** Returns the message with which node pressure rejects a pod, regardless of free resources. */
  pressureOn: (pod: Pod) => string | undefined = () => undefined;
  readonly #nodeName: string;
  readonly #cached: Lister<Node>;
  readonly #nodes: ResourceClient<Node>;
  /** The admitted pods and the resources allocated to each. A pending resize is not counted. */
  readonly #tenants = new Map<Tenant, PodSpec>();

  constructor(nodeName: string, cached: Lister<Node>, nodes: ResourceClient<Node>) {
    this.#nodeName = nodeName;
    this.#cached = cached;
    this.#nodes = nodes;
  }

  /** Admits a pod without checks, because it was already admitted, for example before a kubelet restart. */
  keep(tenant: Tenant): void {
    if (!this.#tenants.has(tenant)) this.#tenants.set(tenant, allocatedTo(tenant.pod));
  }

  /** Returns the pod's spec with the resources that it was granted, or undefined if it was not admitted. */
  allocationOf(tenant: Tenant): PodSpec | undefined {
    return this.#tenants.get(tenant);
  }

  release(tenant: Tenant): void {
    this.#tenants.delete(tenant);
  }

  /**
   * Admits the pod, or returns why it is rejected. Static pods and pods with system priorities are always
   * admitted. Rejects if the API server is unavailable.
   */
  async admit(tenant: Tenant): Promise<PodFailure | undefined> {
    if (!this.#tenants.has(tenant) && isEvictable(tenant.pod)) {
      const cached = this.#cached.get(this.#nodeName);
      // A rejection is permanent and the cache may lack a label that the scheduler saw, so confirm it with a
      // fresh read.
      const isSure = cached !== undefined && this.#refusal(tenant, cached) === undefined;
      const refusal = isSure ? undefined : this.#refusal(tenant, await this.#nodes.get(this.#nodeName));
      if (refusal !== undefined) return rejected(refusal);
    }
    this.keep(tenant);
    return undefined;
  }

  /**
   * Allocates an admitted pod's current requests, or returns a message naming the resource that is
   * insufficient.
   */
  reallocate(tenant: Tenant): string | undefined {
    const { spec } = tenant.pod;
    const given = this.#tenants.get(tenant);
    if (given === undefined || equalJson(given, spec)) return undefined;
    const node = this.#cached.get(this.#nodeName);
    if (node === undefined) return "node is not in the kubelet's cache yet";
    const lack = shortfallOf(spec, node, this.#beside(tenant))?.message;
    if (lack === undefined) this.#tenants.set(tenant, spec);
    return lack;
  }

  #refusal(tenant: Tenant, node: Node): PodFailure | undefined {
    const message = this.pressureOn(tenant.pod);
    return message === undefined
      ? misfitOf(tenant.pod.spec, node, this.#beside(tenant))
      : { reason: 'Evicted', message };
  }

  #beside(tenant: Tenant): readonly PodSpec[] {
    return [...this.#tenants]
      .filter(([other]) => other !== tenant && !other.isEnding)
      .map(([, spec]) => spec);
  }
}

/** Returns why no node runs this pod, whatever its priority, or undefined. */
export function checkPodSafety(pod: Pod): PodFailure | undefined {
  const failure = checkPodNames(pod) ?? checkSysctls(pod.spec);
  return failure && rejected(failure);
}

function rejected(failure: PodFailure): PodFailure {
  return { ...failure, message: `Pod was rejected: ${failure.message}` };
}

/**
 * Returns the pod's spec with the resources in its status, which is the only record of allocations after a
 * kubelet restart.
 */
function allocatedTo({ spec, status }: Pod): PodSpec {
  const statuses = allContainerStatuses(status);
  if (statuses.length === 0) return spec;
  const given = (container: Container): Container => {
    const resources = statuses.find(({ name }) => name === container.name)?.resources;
    return resources === undefined ? container : { ...container, resources };
  };
  return {
    ...spec,
    containers: spec.containers.map(given),
    initContainers: (spec.initContainers ?? []).map(given),
  };
}
