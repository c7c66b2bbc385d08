import { equalJson } from '../../api/formats/json.ts';
import { parseTime } from '../../api/formats/time.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { DaemonSet } from '../../api/types/apps.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf, type Indexer, type Lister, type ObjectKey } from '../../client/informer.ts';
import { daemonSets, nodes as nodeResource, pods as podResource } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { controllerOf } from '../ownership.ts';
import { PodControl, podFromTemplate } from '../pod-control.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { isSameStatus, writeStatus } from '../status.ts';
import { recheckCreation } from '../triggers.ts';
import { DaemonNodes } from './daemonset-nodes.ts';
import { nextAvailabilityMillis } from './replicaset-decision.ts';
import { revisionLabel, templateHash } from './template-hash.ts';
import { calculateStatus, nextSteps, nodeOf, podSpecForNode } from './daemonset-decision.ts';
import { TemplateHistory } from './template-history.ts';

const workers = 2;
/** A failed pod is kept until this age, so that a kubelet that rejects it does not cause a hot loop. */
const failedPodAgeMillisMin = 10_000;

/** Runs one pod on each eligible node. */
export const daemonSet: Controller = reconcilingController(
  'daemonset-controller',
  workers,
  (context, queue) => {
    const reconciler = new DaemonSetReconciler(context, queue);
    return (key) => reconciler.reconcile(key);
  },
  'daemon-set-controller',
);

class DaemonSetReconciler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #sets: ResourceClient<DaemonSet>;
  readonly #history: TemplateHistory<DaemonSet>;
  readonly #pods: Dependents<DaemonSet, Pod>;
  readonly #podControl: PodControl;
  readonly #nodes: Lister<Node>;
  readonly #allPods: Indexer<Pod>;
  /** By the uid of a DaemonSet that is in the cache. */
  readonly #tracked = new Map<string, DaemonNodes>();

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    this.#queue = queue;
    this.#sets = context.client.resource(daemonSets);
    this.#history = new TemplateHistory(context, queue, daemonSets, revisionLabel);
    this.#pods = new Dependents(context, queue, {
      owners: daemonSets,
      dependents: podResource,
      selectorOf: ({ spec }) => spec.selector,
    });
    this.#podControl = new PodControl(context, queue, this.#pods.expectations);
    const nodes = context.informers.get(nodeResource);
    this.#nodes = nodes.lister;
    const addAll = ({ metadata }: Node): void => {
      for (const tracked of this.#tracked.values()) tracked.changed(metadata.name);
      for (const set of this.#pods.owners.list()) queue.add(keyOf(set));
    };
    nodes.addHandler({
      added: addAll,
      updated: (before, after) => {
        // Only labels and taints affect daemons, so heartbeats are ignored.
        const [oldValues, newValues] = [before, after].map(({ metadata, spec }) => [
          metadata.labels,
          spec.taints,
        ]);
        if (!equalJson(oldValues, newValues)) addAll(after);
      },
      deleted: addAll,
    });
    const pods = context.informers.get(podResource);
    this.#allPods = pods.lister;
    const podChanged = (...versions: readonly Pod[]): void => {
      for (const pod of versions) this.#tracked.get(controllerOf(pod)?.uid ?? '')?.changed(nodeOf(pod));
    };
    pods.addHandler({ added: podChanged, updated: podChanged, deleted: podChanged });
    context.informers
      .get(daemonSets)
      .addHandler({ deleted: (set) => this.#tracked.delete(set.metadata.uid) });
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const set = this.#pods.owners.get(key);
    if (set === undefined || set.metadata.deletionTimestamp !== undefined) return;
    // Check expectations before reading the cache, so that an event in between is not missed.
    const expectationsSatisfied = this.#pods.expectationsSatisfied(key);
    const templates = await this.#history.sync(set);
    const hash =
      templates.update.metadata.labels?.[revisionLabel] ??
      templateHash(set.spec.template, templates.collisionCount);
    const { uid } = set.metadata;
    if (this.#pods.owners.get(key)?.metadata.uid !== uid) return;
    if (this.#tracked.get(uid)?.isFor(set, hash) !== true)
      this.#tracked.set(uid, new DaemonNodes(set, hash, this.#nodes, this.#allPods));
    const nowMillis = this.#context.platform.clock.wallMillis();
    const cached = this.#tracked.get(uid)!.read(nowMillis);
    const pods = await this.#pods.claim(set, undefined, cached.pods);
    // An adopted pod may be on a node that was not read. The event of its adoption marks that node.
    const known = new Set(cached.pods);
    if (pods.some((pod) => !known.has(pod))) return recheckCreation(this.#queue, key);
    const placement = { ...cached, pods };
    const waitMillis = nextAvailabilityMillis(set, pods, nowMillis);
    if (waitMillis !== undefined) this.#queue.addAfter(key, waitMillis);
    try {
      if (expectationsSatisfied)
        await this.#syncPods(key, set, nextSteps(set, placement, hash, nowMillis), hash, nowMillis);
    } finally {
      await writeStatus(this.#sets, set, (current) => {
        // A stale copy of the set must not restore an older count.
        const collisionCount = Math.max(templates.collisionCount, current.status?.collisionCount ?? 0);
        const status = {
          ...current.status,
          ...calculateStatus(set, placement, { hash, collisionCount }, nowMillis),
        };
        return isSameStatus(current.status ?? {}, status) ? undefined : { ...current, status };
      });
      const hashes = new Set(pods.flatMap((pod) => pod.metadata.labels?.[revisionLabel] ?? []));
      const inUse = templates.all.filter(({ metadata }) =>
        hashes.has(metadata.labels?.[revisionLabel] ?? ''),
      );
      const names = [templates.update, ...inUse].map(({ metadata }) => metadata.name);
      await this.#history.prune(set, templates, new Set(names));
    }
  }

  async #syncPods(
    key: ObjectKey,
    set: DaemonSet,
    { create, remove }: ReturnType<typeof nextSteps>,
    hash: string,
    nowMillis: number,
  ): Promise<void> {
    const due: Pod[] = [];
    for (const pod of remove) {
      const waitMillis = deletionDelayMillis(pod, nowMillis);
      if (waitMillis === 0) due.push(pod);
      else this.#queue.addAfter(key, waitMillis);
    }
    // Creations wait until the cache shows the deletions, because a pod that looks unscheduled may be on a node by now.
    if (due.some((pod) => nodeOf(pod) === undefined)) return await this.#podControl.delete(set, due);
    if (due.length > 0) await this.#podControl.delete(set, due);
    const { template } = set.spec;
    const generation = set.metadata.annotations?.['deprecated.daemonset.template.generation'];
    const labels = {
      ...template.metadata?.labels,
      [revisionLabel]: hash,
      ...(generation !== undefined && { 'pod-template-generation': generation }),
    };
    const newPods = create.map((node) => {
      const pod = podFromTemplate(set, template, { generateName: `${set.metadata.name}-`, labels });
      return { ...pod, spec: podSpecForNode(node, pod.spec) };
    });
    if (newPods.length > 0) await this.#podControl.create(set, newPods);
  }
}

/** Returns how long a pod that has just failed must still be kept, or 0. */
function deletionDelayMillis({ metadata, status }: Pod, nowMillis: number): number {
  const ageMillis = nowMillis - (parseTime(metadata.creationTimestamp) ?? 0);
  // Use the absolute value, because the timestamp comes from another host's clock, which may be far ahead.
  const hasJustFailed = status?.phase === 'Failed' && Math.abs(ageMillis) < failedPodAgeMillisMin;
  return hasJustFailed ? failedPodAgeMillisMin - ageMillis : 0;
}
