import { isPlannedStop } from '../../api/nodes/planned-stop.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { Node, Taint } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Indexer } from '../../client/informer.ts';
import { leases, nodes as nodeResource, pods as podResource } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { byNode } from '../indexes.ts';
import { isPodTerminating } from '../../api/pods/state.ts';
import { disruptPod } from '../pod-disruption.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';
import { watchFailoverSettings } from './failover-watch.ts';
import { hasEvictionTaint, heartbeatNamespace } from './node-health.ts';
import { pinnedRecheckMillis, PinnedPods } from './pinned-pods.ts';
import { defaultTolerationSeconds, minTolerationMillis } from './tolerations.ts';

const workers = 8;
const cause = { reason: 'DeletionByTaintManager', message: 'Taint manager: deleting due to NoExecute taint' };

/**
 * Deletes pods that do not tolerate their node's NoExecute taints, or whose toleration has expired. The eviction delay
 * replaces the default toleration, but does not shorten it for a pod that could run on no other node, or whose
 * kubelet was stopped on purpose while its pods keep running.
 */
export const taintEviction: Controller = reconcilingController(
  'taint-eviction-controller',
  workers,
  (context, queue) => {
    const evictor = new TaintEvictor(context, queue);
    return (key) => evictor.reconcile(key);
  },
  'node-controller',
);

class TaintEvictor {
  readonly #queue: WorkQueue;
  readonly #context: ControllerContext;
  readonly #nodeLister: Indexer<Node>;
  readonly #podLister: Indexer<Pod>;
  /** When each pod was first observed on a tainted node, by pod key and the local monotonic clock. */
  readonly #since = new Map<string, { readonly uid: string; readonly millis: number }>();
  /** The entries of `#since` during which a planned stop was seen. A kubelet ends it before its node loses the taint. */
  readonly #stopped = new WeakSet<object>();
  readonly #leaseLister: Indexer<Lease> | undefined;
  readonly #pinned: PinnedPods | undefined;
  #delayMillis: number;
  /** Grows with each change of a node's taints or of their delay. */
  #changeCount = 0;

  constructor(context: ControllerContext, queue: WorkQueue) {
    const { informers, timing, findMovablePods } = context;
    this.#context = context;
    this.#queue = queue;
    const nodes = informers.get(nodeResource);
    this.#nodeLister = nodes.lister;
    this.#podLister = enqueueFrom(informers.get(podResource), queue);
    nodes.addHandler({
      added: (node) => this.#addPodsOf(node),
      deleted: (node) => this.#addPodsOf(node),
      updated: (before, after) => {
        if (JSON.stringify(before.spec.taints) !== JSON.stringify(after.spec.taints)) this.#addPodsOf(after);
      },
    });
    this.#delayMillis = timing.evictionAfterMillis;
    if (findMovablePods === undefined) return;
    this.#pinned = new PinnedPods(context, findMovablePods);
    this.#leaseLister = informers.get(leases, { namespace: heartbeatNamespace }).lister;
    this.#followDelay();
  }

  async reconcile(key: string): Promise<void> {
    const pod = this.#podLister.get(key);
    const { platform, recorder } = this.#context;
    const millis = this.#tolerationMillisOf(pod);
    if (pod === undefined || millis === undefined) {
      this.#since.delete(key);
      return;
    }
    const { uid } = pod.metadata;
    const nowMillis = platform.clock.monotonicMillis();
    const known = this.#since.get(key);
    const since = known?.uid === uid ? known : { uid, millis: nowMillis };
    this.#since.set(key, since);
    if (isPlannedStop(this.#leaseLister?.get(`${heartbeatNamespace}/${pod.spec.nodeName}`)))
      this.#stopped.add(since);
    const remainingMillis = since.millis + millis - nowMillis;
    if (remainingMillis > 0) return this.#queue.addAfter(key, remainingMillis);
    const earlyMillis = since.millis + kubernetesTolerationMillis(pod, this.#taintsOf(pod)) - nowMillis;
    if (this.#pinned !== undefined && earlyMillis > 0) {
      this.#queue.addAfter(key, Math.min(earlyMillis, pinnedRecheckMillis));
      const changesBefore = this.#changeCount;
      if (this.#stopped.has(since) || (await this.#pinned.has(pod))) return;
      // The node may have returned during the search.
      if (this.#changeCount !== changesBefore || this.#podLister.get(key) !== pod)
        return this.#queue.add(key);
    }
    recorder.record(pod, 'Normal', 'TaintManagerEviction', `Marking for deletion Pod ${key}`);
    await disruptPod(this.#context, pod, { cause });
  }

  #taintsOf({ spec }: Pod): readonly Taint[] {
    return this.#nodeLister.get(spec.nodeName ?? '')?.spec.taints ?? [];
  }

  /** Returns undefined if the pod need not be evicted. */
  #tolerationMillisOf(pod: Pod | undefined): number | undefined {
    if (pod === undefined || isPodTerminating(pod)) return undefined;
    return minTolerationMillis(pod.spec.tolerations ?? [], this.#taintsOf(pod), this.#delayMillis);
  }

  #followDelay(): void {
    const { timing, logger } = this.#context;
    const readSettings = watchFailoverSettings(this.#context, () => {
      const settings = readSettings();
      for (const problem of settings.problems) logger.warn('invalid failover setting', { problem });
      this.#delayMillis = settings.evictionDelayMillis ?? timing.evictionAfterMillis;
      for (const node of this.#nodeLister.list().filter(hasEvictionTaint)) this.#addPodsOf(node);
    });
  }

  #addPodsOf(node: Node): void {
    this.#changeCount++;
    for (const key of this.#podLister.indexKeys(byNode, node.metadata.name)) {
      // The node may be tainted again before a worker is free, and the toleration must then start again.
      if (this.#tolerationMillisOf(this.#podLister.get(key)) === undefined) this.#since.delete(key);
      this.#queue.add(key);
    }
  }
}

function kubernetesTolerationMillis({ spec }: Pod, taints: readonly Taint[]): number {
  return minTolerationMillis(spec.tolerations ?? [], taints, defaultTolerationSeconds * 1000) ?? 0;
}
