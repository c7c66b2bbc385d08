import { isApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Lister } from '../../client/informer.ts';
import { nodes as nodeResource, pods as podResource } from '../../client/resources.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { disruptPod } from '../pod-disruption.ts';
import { isTerminatingOnUnreachableNode, podsToCollect } from './pod-collection.ts';
import { ReleasedPods } from './released-pods.ts';
import { forEachParallel, reportFailure } from '../reconcile-loop.ts';

const nodeGone = { reason: 'DeletionByPodGC', message: 'PodGC: node no longer exists' };

/** Force-deletes pods whose kubelet will never confirm their termination. */
export const podGarbageCollector: Controller = {
  name: 'pod-garbage-collector-controller',
  account: 'pod-garbage-collector',
  start(context) {
    const collector = new PodCollector(context);
    return async (signal) => {
      while (await collector.waitForPass(signal)) {
        try {
          await collector.collect();
        } catch (error) {
          reportFailure(context, 'failed to collect pods', error);
        }
      }
    };
  },
};

class PodCollector {
  readonly #context: ControllerContext;
  readonly #nodeLister: Lister<Node>;
  readonly #podLister: Lister<Pod>;
  /** When each node was first observed missing, by name. */
  #missingSince = new Map<string, number>();
  /** When each pod was first observed stranded, by uid. */
  #strandedSince = new Map<string, number>();
  /** Undefined if the collector acts as that of Kubernetes. */
  readonly #released: ReleasedPods | undefined;

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#nodeLister = context.informers.get(nodeResource).lister;
    this.#podLister = context.informers.get(podResource).lister;
    this.#released = context.findMovablePods && new ReleasedPods(context);
  }

  /** Returns false once `signal` has aborted. */
  async waitForPass(signal: AbortSignal): Promise<boolean> {
    const { platform, timing } = this.#context;
    await (this.#released?.wakeup.wait(timing.podCollectPeriodMillis, signal) ??
      platform.clock.sleep(timing.podCollectPeriodMillis, signal));
    return !signal.aborted;
  }

  async collect(): Promise<void> {
    const { logger, platform, timing } = this.#context;
    const nowMillis = platform.clock.monotonicMillis();
    const pods = this.#podLister.list();
    const nodes = new Map(this.#nodeLister.list().map((node) => [node.metadata.name, node]));
    const absent = pods.flatMap(({ spec: { nodeName } }) =>
      nodeName === undefined || nodes.has(nodeName) ? [] : [nodeName],
    );
    this.#missingSince = trackFirstSeen(absent, this.#missingSince, nowMillis);
    const stranded = pods.filter((pod) => isTerminatingOnUnreachableNode(pod, nodes));
    this.#strandedSince = trackFirstSeen(
      stranded.map(({ metadata }) => metadata.uid),
      this.#strandedSince,
      nowMillis,
    );
    const missingNodes = new Set<string>();
    for (const name of olderThan(this.#missingSince, nowMillis - timing.missingNodeQuarantineMillis)) {
      if (await this.#isGone(name)) missingNodes.add(name);
    }
    const forceDeleteMillis = timing.forceDeleteUnreachableAfterMillis ?? Infinity;
    const forceDeletable = new Set(olderThan(this.#strandedSince, nowMillis - forceDeleteMillis));
    for (const pod of stranded)
      if (this.#released?.isReplaceable(pod) === true) forceDeletable.add(pod.metadata.uid);
    await forEachParallel(
      podsToCollect({ pods, nodes, missingNodes, forceDeletable }),
      async ({ pod, reason }) => {
        const { name, namespace = '' } = pod.metadata;
        logger.info('force-deleting pod', { pod: name, namespace, reason });
        await disruptPod(this.#context, pod, {
          isForced: true,
          ...(reason === 'NodeGone' && { cause: nodeGone }),
        });
      },
    );
  }

  /** Confirms with the server that a node is gone, because the node cache may lag the pod cache. */
  async #isGone(nodeName: string): Promise<boolean> {
    try {
      await this.#context.client.resource(nodeResource).get(nodeName);
      return false;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return true;
    }
  }
}

/** Returns the first-seen time of each name, keeping earlier times and dropping names that are absent. */
function trackFirstSeen(
  names: readonly string[],
  before: ReadonlyMap<string, number>,
  now: number,
): Map<string, number> {
  return new Map(names.map((name) => [name, before.get(name) ?? now]));
}

function olderThan(since: ReadonlyMap<string, number>, limitMillis: number): string[] {
  return [...since].filter(([, millis]) => millis <= limitMillis).map(([name]) => name);
}
