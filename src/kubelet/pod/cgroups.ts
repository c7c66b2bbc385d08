import type { Pod, PodSpec } from '../../api/types/pod.ts';
import { DiskError } from '../../platform/errors.ts';
import { cgroupParentOf, cpuRequestMillisOf, podResourcesOf } from '../container/resources.ts';
import { problemOf } from '../failures.ts';
import type { NodeCgroups } from '../node/cgroups.ts';
import { listIfExists } from '../runtime/files.ts';
import { cgroupRoot, type GroupResources } from '../runtime/isolation/cgroups.ts';
import type { PodEvents } from './events.ts';
import type { ResizeStatus } from './status.ts';
import type { PodWorkerContext } from './worker-context.ts';

/** A cgroup stays busy briefly after its last process exits, so removal is retried. */
const attemptsMax = 10;
const retryMillis = 50;

/**
 * Reconciles the cgroup of one pod with the resources that the pod was granted. A failure is reported and retried,
 * but never blocks the pod's worker, which may have containers to stop.
 */
export class PodCgroup {
  readonly #node: NodeCgroups;
  readonly #path: string;
  readonly #events: PodEvents;
  /** The settings last written. Until then, those that the pod's running containers need. */
  #resources: GroupResources;
  #state: 'unwritten' | 'written' | 'failed' = 'unwritten';
  #isReported = false;

  constructor(node: NodeCgroups, pod: Pod, granted: PodSpec, events: PodEvents) {
    this.#node = node;
    this.#path = cgroupParentOf(pod);
    this.#events = events;
    this.#resources = podResourcesOf(granted);
  }

  get needsRetry(): boolean {
    return this.#state === 'failed';
  }

  /** Creates the cgroup for a new sandbox. */
  async create(granted: PodSpec): Promise<void> {
    // On cgroup v1, systemd may have removed the classes while they were empty.
    await this.#node.reconcile();
    this.#state = 'unwritten';
    await this.prepareStart(granted);
  }

  /**
   * Lifts the CPU quota until the next `sync`, so that a small one does not slow down the setup of a container. The
   * containers' own quotas add up to the same. A pod-level limit stays, because nothing else enforces it.
   */
  async prepareStart(granted: PodSpec): Promise<void> {
    // Another program can remove the cgroup while no container runs. The runtime would create it without limits.
    if (this.#state === 'written' && !(await this.#node.exists(this.#path)))
      return await this.create(granted);
    const resources = withHigherLimits(podResourcesOf(granted), this.#resources);
    const hasOwnLimit = granted.resources?.limits?.['cpu'] !== undefined;
    await this.#set(hasOwnLimit ? resources : { ...resources, cpuQuotaMicros: undefined });
  }

  /**
   * Raises the pod's limits before `resizeContainers`, and lowers them once the containers have been resized. cgroup
   * v1 rejects a CPU quota above that of the parent. `granted` is undefined while the pod has no running sandbox.
   */
  async sync(
    granted: PodSpec | undefined,
    resizeContainers: () => Promise<ResizeStatus>,
  ): Promise<ResizeStatus> {
    await this.#node.setCpuRequest(this.#path, granted === undefined ? 0 : cpuRequestMillisOf(granted));
    if (granted === undefined) {
      this.#state = 'unwritten';
      return await resizeContainers();
    }
    const desired = podResourcesOf(granted);
    await this.#set(withHigherLimits(desired, this.#resources));
    const status = await resizeContainers();
    if (status.condition?.type === 'PodResizeInProgress') return status;
    const message = await this.#set(desired);
    if (message !== undefined && !this.#isReported)
      this.#events.record('Warning', 'FailedToUpdatePodCgroup', message);
    this.#isReported = message !== undefined;
    if (message === undefined || status.condition !== undefined) return status;
    return {
      ...status,
      condition: { type: 'PodResizeInProgress', status: 'True', reason: 'Error', message },
    };
  }

  /** Returns the error message if the cgroup cannot be written. */
  async #set(wanted: GroupResources): Promise<string | undefined> {
    const resources = { ...wanted, pidsMax: this.#node.podPidsLimit };
    const keys = ['cpuShares', 'cpuQuotaMicros', 'memoryLimitBytes', 'pidsMax'] as const;
    if (this.#state === 'written' && keys.every((key) => resources[key] === this.#resources[key]))
      return undefined;
    try {
      await this.#node.set(this.#path, resources);
      this.#resources = resources;
      this.#state = 'written';
      return undefined;
    } catch (error) {
      this.#state = 'failed';
      return `failed to update the pod's cgroup: ${problemOf(error)}`;
    }
  }
}

function withHigherLimits(resources: GroupResources, other: GroupResources): GroupResources {
  const higher = (a?: number, b?: number): number | undefined =>
    a === undefined || b === undefined ? undefined : Math.max(a, b);
  return {
    cpuShares: resources.cpuShares,
    cpuQuotaMicros: higher(resources.cpuQuotaMicros, other.cpuQuotaMicros),
    memoryLimitBytes: higher(resources.memoryLimitBytes, other.memoryLimitBytes),
  };
}

/**
 * Removes a pod's cgroup from all hierarchies, including those in which only the runtime created it. The sandbox must
 * be gone.
 */
export async function removePodCgroups(
  { platform, cgroups }: Pick<PodWorkerContext, 'platform' | 'cgroups'>,
  cgroupParent: string,
): Promise<void> {
  const { disk, files, clock, logger } = platform;
  const parent = (await cgroups?.release(cgroupParent)) ?? cgroupParent;
  // cgroup v1 has one hierarchy per controller. cgroup v2 has a single hierarchy at the root.
  for (const hierarchy of ['', ...(await listIfExists(disk, cgroupRoot)).map((name) => `/${name}`)]) {
    const path = `${cgroupRoot}${hierarchy}${parent}`;
    for (let attempt = 1; ; attempt++) {
      try {
        if ((await files.describe(path)) !== undefined) await files.removeDirectory(path);
        break;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        // The entry is a cgroup v2 control file, not a hierarchy.
        if (error.code === 'ENOTDIR') break;
        if (attempt === attemptsMax) {
          logger.warn('failed to remove pod cgroup', { path, problem: error.message });
          break;
        }
        await clock.sleep(retryMillis);
      }
    }
  }
}
