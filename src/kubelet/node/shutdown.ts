/** The kubelet's part of a host's shutdown. docs/reference/nodes.md#shutdown has the whole order. */

import type { Pod } from '../../api/types/pod.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import type { Platform } from '../../platform/platform.ts';
import { disruptionCondition, isEvictable } from '../eviction/eviction.ts';
import { defaultShutdownGrace, withdrawalMillisMax, type ShutdownGrace } from '../kubelet-options.ts';
import type { PodWorker } from '../pod/worker.ts';
import type { PodWorkers } from '../pod/workers.ts';
import { csiPlugin } from '../volumes/volume.ts';
import type { NodeConditionState } from './status.ts';

const pollMillis = 100;
/** The time for the proxies of other nodes to apply a change of endpoints that this node has observed. */
const propagationMillis = 1000;
/** The time to unmount the volumes of a pod that was killed at the end of its grace period. */
const unmountMillisMax = 5000;
/** The time to report the node, and the pods that were killed at the end of their grace period. */
const reportMillisMax = 1500;
const adoptionMillisMax = 5000;
const rejectionDelayMillis = { base: 1000, max: 30_000 };

const message = 'Pod was terminated in response to imminent node shutdown.';
const terminated = { reason: 'Terminated', message, condition: disruptionCondition(message) };
const rejected = { reason: 'NodeShutdown', message: 'Pod was rejected as the node is shutting down.' };

/** The NotReady condition that stops new pods from being scheduled during shutdown. */
export const shuttingDown: NodeConditionState = {
  type: 'Ready',
  status: 'False',
  reason: 'KubeletNotReady',
  message: 'node is shutting down',
};

interface StoppingNode {
  readonly workers: PodWorkers;
  readonly isReleasingVolumes: () => boolean;
  readonly isWithdrawn: ((pods: readonly Pod[]) => boolean) | undefined;
}

/** Waits until a kubelet that has just started knows its pods, because it can report only those as stopped. */
export async function waitForAdoption({ clock }: Platform, workers: PodWorkers): Promise<void> {
  const endMillis = clock.monotonicMillis() + adoptionMillisMax;
  while (!workers.hasConfirmedReadiness && clock.monotonicMillis() < endMillis) await clock.sleep(pollMillis);
}

export class NodeShutdown {
  readonly #platform: Platform;
  readonly #node: StoppingNode;
  /** The workers that existed when the shutdown began. */
  readonly #known: ReadonlySet<PodWorker>;
  #withdrawalMillisLeft = 0;
  #rejections = 0;
  #rejectAtMillis = -Infinity;

  constructor(platform: Platform, node: StoppingNode) {
    this.#platform = platform;
    this.#node = node;
    this.#known = new Set(node.workers.list());
  }

  /**
   * Rejects new pods, and terminates the others group by group. Resolves when their final statuses are written and
   * their CSI volumes can move to another node, or when the grace periods expire.
   */
  async run(grace = defaultShutdownGrace): Promise<void> {
    this.#withdrawalMillisLeft = grace.withdrawalMillis ?? withdrawalMillisMax;
    const terminates = grace.totalMillis > 0;
    if (terminates) await this.#terminateAll(grace);
    const isReported = (): boolean =>
      this.#node.isWithdrawn?.([]) !== false && (!terminates || this.#areTerminated([...this.#known]));
    await this.#waitUntil(isReported, reportMillisMax);
  }

  async #terminateAll({ totalMillis, criticalMillis }: ShutdownGrace): Promise<void> {
    const { clock, logger } = this.#platform;
    logger.info('node is shutting down, terminating pods');
    this.#node.workers.holdNewPods();
    const all = [...this.#known];
    for (const worker of all) if (worker.isPending) worker.withdraw();
    // Any pod may provide storage, whatever its priority, so the users of storage stop before all others.
    const users = all.filter(usesStorage);
    const others = all.filter((worker) => !users.includes(worker));
    const ordinary = others.filter(({ pod }) => isEvictable(pod));
    const critical = others.filter(({ pod }) => !isEvictable(pod));
    const ordinaryMillis = totalMillis - criticalMillis;

    await this.#withdraw(users);
    const usersMillis = Math.max(ordinaryMillis, criticalMillis);
    for (const worker of users) worker.shutDown(terminated, usersMillis);
    const isReleased = (): boolean => this.#areTerminated(users) && !this.#node.isReleasingVolumes();
    await this.#waitUntil(isReleased, usersMillis + unmountMillisMax);

    await this.#withdraw(ordinary);
    const endMillis = clock.monotonicMillis() + totalMillis;
    await this.#terminate(ordinary, ordinaryMillis);
    const remainingMillis = Math.max(criticalMillis, endMillis - clock.monotonicMillis());

    await this.#withdraw(critical);
    await this.#terminate(critical, remainingMillis);
  }

  /** Marks pods as not ready, and waits until they get no new connections. */
  async #withdraw(group: readonly PodWorker[]): Promise<void> {
    const { clock, logger } = this.#platform;
    const { isWithdrawn } = this.#node;
    for (const worker of group) worker.withdraw();
    if (isWithdrawn === undefined || this.#areTerminated(group)) return;
    const pods = group.map(({ pod }) => pod);
    const startMillis = clock.monotonicMillis();
    await this.#waitUntil(() => isWithdrawn(pods), this.#withdrawalMillisLeft);
    this.#withdrawalMillisLeft -= clock.monotonicMillis() - startMillis;
    if (!isWithdrawn(pods))
      logger.warn('timed out waiting for the control plane to withdraw pods', { pods: pods.length });
    await this.#waitUntil(() => false, propagationMillis);
  }

  async #terminate(group: readonly PodWorker[], graceMillis: number): Promise<void> {
    for (const worker of group) worker.shutDown(terminated, graceMillis);
    await this.#waitUntil(() => this.#areTerminated(group), graceMillis);
  }

  /** A worker exits without writing its last status if the pod is deleted first, as a DaemonSet's failed pods are. */
  #areTerminated(group: readonly PodWorker[]): boolean {
    const running = new Set(this.#node.workers.list());
    return group.every((worker) => worker.isTerminated || !running.has(worker));
  }

  /** Rejects new pods while it waits. */
  async #waitUntil(isDone: () => boolean, millisMax: number): Promise<void> {
    const { clock } = this.#platform;
    const endMillis = clock.monotonicMillis() + millisMax;
    while (!isDone() && clock.monotonicMillis() < endMillis) {
      this.#rejectNewPods();
      await clock.sleep(pollMillis);
    }
  }

  /** Pods with an owner are rejected with backoff, because the owner may replace them on this node at once. */
  #rejectNewPods(): void {
    const nowMillis = this.#platform.clock.monotonicMillis();
    const due = this.#node.workers
      .list()
      .filter((worker) => !this.#known.has(worker) && !worker.isTerminating)
      .filter((worker) => !hasOwner(worker) || nowMillis >= this.#rejectAtMillis);
    // A kubelet that has just started also learns of pods that already run.
    for (const worker of due) worker.fail(worker.isPending ? rejected : terminated, Infinity);
    if (!due.some(hasOwner)) return;
    const { base, max } = rejectionDelayMillis;
    this.#rejectAtMillis = nowMillis + exponentialDelayMillis(base, max, this.#rejections++);
  }
}

/** Reports whether a pod has a CSI or NFS volume. */
function usesStorage(worker: PodWorker): boolean {
  return worker.volumeStates().some(({ plugin, mayHang }) => plugin === csiPlugin || mayHang);
}

function hasOwner({ pod }: PodWorker): boolean {
  return (pod.metadata.ownerReferences ?? []).length > 0;
}
