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

/** A pod as its worker knows it now. */
export interface Tenant {
  readonly pod: Pod;
  readonly isEnding: boolean;
}

/** Which pods have a share of this node, and whether one more may. */
export class PodAdmission {
  /** Why the node takes no such pod now, however much room there is. */
  pressureOn: (pod: Pod) => string | undefined = () => undefined;
  readonly #nodeName: string;
  readonly #cached: Lister<Node>;
  readonly #nodes: ResourceClient<Node>;
  /** With what each was given: a resize that waits takes no room. */
  readonly #tenants = new Map<Tenant, PodSpec>();

  constructor(nodeName: string, cached: Lister<Node>, nodes: ResourceClient<Node>) {
    this.#nodeName = nodeName;
    this.#cached = cached;
    this.#nodes = nodes;
  }

  /** Takes a pod without asking: an earlier life of the kubelet has. */
  keep(tenant: Tenant): void {
    if (!this.#tenants.has(tenant)) this.#tenants.set(tenant, allocatedTo(tenant.pod));
  }

  /** The pod's spec with the resources that it was granted, or undefined if it was not admitted. */
  allocationOf(tenant: Tenant): PodSpec | undefined {
    return this.#tenants.get(tenant);
  }

  release(tenant: Tenant): void {
    this.#tenants.delete(tenant);
  }

  /** Takes the pod, or says why not. Static pods and those of system priorities are always taken. Rejects when the API does not answer. */
  async admit(tenant: Tenant): Promise<PodFailure | undefined> {
    if (!this.#tenants.has(tenant) && isEvictable(tenant.pod)) {
      const cached = this.#cached.get(this.#nodeName);
      // A refusal is for ever, and the scheduler may have seen a label that has not got here yet.
      const isSure = cached !== undefined && this.#refusal(tenant, cached) === undefined;
      const refusal = isSure ? undefined : this.#refusal(tenant, await this.#nodes.get(this.#nodeName));
      if (refusal !== undefined) return rejected(refusal);
    }
    this.keep(tenant);
    return undefined;
  }

  /** Gives a pod that was taken what it asks for now, or says what the others leave too little of. */
  reallocate(tenant: Tenant): string | undefined {
    const { spec } = tenant.pod;
    const given = this.#tenants.get(tenant);
    if (given === undefined || equalJson(given, spec)) return undefined;
    const node = this.#cached.get(this.#nodeName);
    if (node === undefined) return 'Node is not known yet';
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

/** What a pod was given, by its status: a kubelet that was restarted has no other memory. */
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
