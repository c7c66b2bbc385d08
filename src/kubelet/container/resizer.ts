import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import { mustParseQuantity } from '../../api/formats/quantity.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Container, Pod, PodStatus } from '../../api/types/pod.ts';
import { containerResourcesOf } from './resources.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { Runtime, RuntimeContainer } from '../runtime/runtime.ts';
import type { ResizeStatus } from '../pod/status.ts';

type Resources = NonNullable<Container['resources']>;

/** Applies in-place resizes (`kubectl patch pod … --subresource resize`) to running containers. */
export class ContainerResizer {
  /** IDs of containers whose `resizePolicy` requires a restart to apply the resize. */
  readonly needsRestart = new Set<string>();
  readonly #runtime: Runtime;
  readonly #capacity: ResourceList;
  /** The applied resources, by container ID. */
  readonly #actual = new Map<string, Resources>();
  /** The pod-level limits that each container has inherited, by container ID. */
  readonly #inherited = new Map<string, ResourceList>();

  constructor(runtime: Runtime, capacity: ResourceList) {
    this.#runtime = runtime;
    this.#capacity = capacity;
  }

  /**
   * Resizes the running containers to match the spec. `reportedStatus` is the status in the API, which is the
   * only record of applied resources after an agent restart. If `shortfall` is set, the node lacks room and
   * the resize is deferred with that message.
   */
  async resize(
    pod: Pod,
    running: readonly RuntimeContainer[],
    reportedStatus: PodStatus | undefined,
    shortfall?: string,
  ): Promise<ResizeStatus> {
    const actual = new Map<string, Resources>();
    let condition: ResizeStatus['condition'];
    for (const { id, name } of running) {
      const container = allContainers(pod.spec).find((each) => each.name === name);
      if (container === undefined) continue;
      const desired = container.resources ?? {};
      const current = this.#actual.get(id) ?? reportedResourcesOf(id, reportedStatus) ?? desired;
      const podLimits = podLimitsOf(pod);
      const inherited = this.#inherited.get(id);
      const changed = changedBetween(inherit(current, inherited ?? podLimits), inherit(desired, podLimits));
      // The status does not record inherited limits, so they are applied again after an agent restart.
      const isUnknown =
        inherited === undefined && changedBetween(desired, inherit(desired, podLimits)).length > 0;
      // An earlier agent may have stopped before it reported what it had applied, and the spec has changed since.
      const mayBeOutdated = !this.#actual.has(id) && (pod.metadata.generation ?? 1) > 1;
      if (changed.length > 0 || isUnknown || mayBeOutdated)
        condition = (await this.#change(pod, container, id, changed, shortfall)) ?? condition;
      else this.recordApplied(id, pod, container);
      actual.set(name, this.#actual.get(id) ?? current);
    }
    // A change of only the pod-level requests affects no container.
    if (shortfall !== undefined) condition ??= deferredBy(shortfall);
    return { actual, condition };
  }

  /** Records a container's resources. Call it at creation, so that a resize during its start is not missed. */
  recordApplied(containerId: string, pod: Pod, { resources = {} }: Container): void {
    this.#inherited.set(containerId, podLimitsOf(pod));
    this.#actual.set(containerId, resources);
  }

  forget(containerId: string): void {
    this.#actual.delete(containerId);
    this.#inherited.delete(containerId);
    this.needsRestart.delete(containerId);
  }

  async #change(
    pod: Pod,
    container: Container,
    id: string,
    changed: readonly string[],
    shortfall: string | undefined,
  ): Promise<ResizeStatus['condition']> {
    const { resources = {}, resizePolicy = [] } = container;
    for (const name of ['cpu', 'memory']) {
      const [request = '0', capacity = '0'] = [resources.requests?.[name], this.#capacity[name]];
      if (mustParseQuantity(request).nanos <= mustParseQuantity(capacity).nanos) continue;
      const message = `Node didn't have enough capacity: ${name}, requested: ${request}, capacity: ${capacity}`;
      return { type: 'PodResizePending', status: 'True', reason: 'Infeasible', message };
    }
    if (shortfall !== undefined) return deferredBy(shortfall);
    if (
      resizePolicy.some(
        ({ resourceName, restartPolicy }) =>
          restartPolicy === 'RestartContainer' && changed.includes(resourceName),
      )
    ) {
      this.needsRestart.add(id);
      return { type: 'PodResizeInProgress', status: 'True' };
    }
    try {
      const desired = containerResourcesOf(pod, container, this.#capacity);
      if (changed.includes('memory')) await this.#checkMemoryLimit(id, desired.memoryLimitBytes);
      await this.#runtime.updateContainerResources(id, desired);
      this.recordApplied(id, pod, container);
      return undefined;
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
      if (changed.length === 0 && error.code === 'Unsupported') return undefined;
      return { type: 'PodResizeInProgress', status: 'True', reason: 'Error', message: error.message };
    }
  }

  /** Rejects a limit below the container's usage, because on cgroup v2 the kernel would kill the container. */
  async #checkMemoryLimit(id: string, limitBytes = Infinity): Promise<void> {
    const stats = (await this.#runtime.containerStats()).find((each) => each.containerId === id);
    if ((stats?.workingSetBytes ?? 0) > limitBytes)
      throw new RuntimeError(
        'Unavailable',
        `cannot set the memory limit (${limitBytes}) below current usage`,
      );
  }
}

function deferredBy(message: string): ResizeStatus['condition'] {
  return { type: 'PodResizePending', status: 'True', reason: 'Deferred', message };
}

function podLimitsOf({ spec }: Pod): ResourceList {
  return spec.resources?.limits ?? {};
}

function inherit(resources: Resources, podLimits: ResourceList): Resources {
  return { ...resources, limits: { ...podLimits, ...resources.limits } };
}

/** Returns the names of the resources whose requests or limits differ. */
function changedBetween(one: Resources, other: Resources): readonly string[] {
  const amount = (list: ResourceList | undefined, name: string): bigint =>
    mustParseQuantity(list?.[name] ?? '0').nanos;
  return ['cpu', 'memory'].filter((name) =>
    (['requests', 'limits'] as const).some((part) => amount(one[part], name) !== amount(other[part], name)),
  );
}

function reportedResourcesOf(id: string, status: PodStatus | undefined): Resources | undefined {
  return allContainerStatuses(status).find(({ containerID }) => containerID?.endsWith(`//${id}`))?.resources;
}
