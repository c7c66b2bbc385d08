import { assert, must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import { compareStrings } from '../../base/order.ts';
import type { Node } from '../../api/types/node.ts';
import { MutableClusterObjects, type ObjectKinds } from './cluster-objects.ts';
import { noSeries } from './no-series.ts';
import { NodeInfo, type NodeView } from './node-view.ts';
import { PodIndexes } from './pod-indexes.ts';
import type { PodView } from './pod-view.ts';
import { Topology } from './topology.ts';
import type { NodeSnapshot } from './node-snapshot.ts';

interface ReleasedNomination {
  readonly pod: PodView;
  readonly nodeName: string;
}

interface CachedPod {
  readonly pod: PodView;
  readonly nodeName: string;
  /** Indexes of the node's devices that the pod uses. */
  readonly devices: readonly number[];
  /** Whether this scheduler placed the pod and the API has not confirmed it yet. */
  readonly assumed: boolean;
}

/**
 * Maximum number of cached topologies. Few keys are normal, but pods choose them, so the cache needs a bound.
 */
const topologiesMax = defineLimit('scheduler.topologies', 64, [1, 2]);

/**
 * The scheduler's view of the nodes and their pods (kube: scheduler cache). A pod is *assumed* on its node as
 * soon as it is decided, so that the next cycle counts it. It is confirmed when the API shows it bound, or
 * forgotten if the binding fails.
 *
 * Cycles are synchronous, so the snapshot is the cache itself instead of a copy. Each node's generation shows
 * whether it has changed.
 */
export class SchedulerCache {
  readonly #nodes = new Map<string, NodeInfo>();
  readonly #pods = new Map<string, CachedPod>();
  readonly #objects = new MutableClusterObjects();
  readonly #nodesWithImage = new Map<string, number>();
  /** Reset to undefined when a node is added or removed, or its labels or taints change. */
  #snapshot: (NodeSnapshot & { nowMillis: number; series: NodeSnapshot['series'] }) | undefined;
  /** The pod indexes of the current snapshot. */
  #indexes = new PodIndexes();
  /** Whether no node was added or removed since the last snapshot. */
  #hasSameNodes = true;
  /** Each pod's nominated node, by pod uid. */
  readonly #nominations = new Map<string, NodeInfo>();
  /** The nominations that ended since `takeReleasedNominations`, by pod uid. */
  readonly #endedNominations = new Map<string, ReleasedNomination>();
  readonly #freeSlots: number[] = [];
  #slotCount = 0;
  #generation = 0;
  readonly #generations = { bySlot: [] as number[], spec: 0 };
  #nowMillis = 0;
  #seriesAt: ObjectKinds['series'] = () => noSeries;

  /** Sets the time that plugins read from the snapshot. */
  setTime(nowMillis: number): void {
    this.#nowMillis = nowMillis;
    if (this.#snapshot === undefined) return;
    this.#snapshot.nowMillis = nowMillis;
    this.#snapshot.series = this.#seriesAt(nowMillis);
  }

  setNode(node: Node): void {
    const info = this.#infoOf(node.metadata.name);
    const { known, labels, taints, images } = info;
    info.setNode(node);
    info.usage = this.#objects.usage.get(info.name);
    if (!known) this.#hasSameNodes = false;
    if (!known || !isSame(labels, info.labels) || !isSame(taints, info.taints)) this.#snapshot = undefined;
    this.#countImages(images, -1);
    this.#countImages(info.images, 1);
    this.#bumpGeneration(info);
    info.specGeneration = this.#generations.spec = info.generation;
  }

  removeNode(name: string): void {
    const info = this.#nodes.get(name);
    if (info === undefined) return;
    info.known = false;
    this.#hasSameNodes = false;
    this.#countImages(info.images, -1);
    info.images = new Map();
    for (const pod of info.nominated) this.nominate(pod, undefined);
    this.#snapshot = undefined;
    this.#dropIfUnused(info);
  }

  /**
   * Stores an object other than a node or pod, or deletes it if `value` is undefined. Reports whether it
   * changed.
   */
  setObject<K extends keyof ObjectKinds>(kind: K, name: string, value: ObjectKinds[K] | undefined): boolean {
    if (kind === 'usage') return this.#setUsage(name, value as NodeView['usage']);
    if (kind === 'series') return this.#setSeries(value as ObjectKinds['series']);
    const changed = this.#objects.set(kind, name, value);
    // Pod indexes may depend on namespace labels.
    if (changed && kind === 'namespaces') this.#snapshot = undefined;
    return changed;
  }

  /** A replay sets the same function again whenever a value changes. */
  #setSeries(seriesAt: ObjectKinds['series']): true {
    this.#seriesAt = seriesAt;
    this.setTime(this.#nowMillis);
    return true;
  }

  #setUsage(name: string, usage: NodeView['usage']): boolean {
    if (usage === undefined) this.#objects.usage.delete(name);
    else this.#objects.usage.set(name, usage);
    const info = this.#nodes.get(name);
    if (info?.known !== true) return false;
    info.usage = usage;
    this.#bumpGeneration(info);
    return true;
  }

  /** Returns the nominations that ended since the last call, unless the pod was placed or nominated there again. */
  takeReleasedNominations(): readonly ReleasedNomination[] {
    if (this.#endedNominations.size === 0) return [];
    const ended = [...this.#endedNominations.values()];
    this.#endedNominations.clear();
    return ended.filter(
      ({ pod: { uid }, nodeName }) => nodeName !== (this.nodeOf(uid) ?? this.#nominations.get(uid)?.name),
    );
  }

  /**
   * Sets the pod's nominated node, or clears it if `nodeName` is undefined. Placing the pod also clears it.
   */
  nominate(pod: PodView, nodeName: string | undefined): void {
    const before = this.#nominations.get(pod.uid);
    if (before !== undefined) {
      before.nominated = before.nominated.filter(({ uid }) => uid !== pod.uid);
      this.#nominations.delete(pod.uid);
      if (!this.#endedNominations.has(pod.uid))
        this.#endedNominations.set(pod.uid, { pod, nodeName: before.name });
    }
    const info = nodeName === undefined ? undefined : this.#nodes.get(nodeName);
    if (info?.known !== true) return;
    info.nominated = [...info.nominated, pod];
    this.#nominations.set(pod.uid, info);
  }

  /** Calls `run` while the pods with these UIDs are not nominated. */
  withoutNominations<T>(uids: readonly string[], run: () => T): T {
    const nominations = uids.flatMap((uid) => {
      const node = this.#nominations.get(uid);
      return node === undefined
        ? []
        : { pod: node.nominated.find((pod) => pod.uid === uid)!, node: node.name };
    });
    for (const { pod } of nominations) this.nominate(pod, undefined);
    try {
      return run();
    } finally {
      for (const { pod, node } of nominations) this.nominate(pod, node);
    }
  }

  /** Adds a pod to a node before the API confirms the binding. */
  assume(pod: PodView, nodeName: string, devices: readonly number[] = []): void {
    assert(!this.#pods.has(pod.uid), () => `pod ${pod.key} is already on a node`);
    this.#add({ pod: { ...pod, devices }, nodeName, devices, assumed: true });
  }

  /** Removes an assumed pod. Does nothing if the pod has since been confirmed or deleted. */
  forget(uid: string): void {
    if (this.#pods.get(uid)?.assumed === true) this.remove(uid);
  }

  /**
   * Records that the API shows `pod` on `pod.nodeName`. The pod keeps its assumed devices unless it lists its
   * own. Reports whether anything that plugins see has changed.
   */
  confirm(pod: PodView): boolean {
    const nodeName = must(pod.nodeName, () => `pod ${pod.key} is not bound`);
    const known = this.#pods.get(pod.uid);
    const assumed = known?.nodeName === nodeName ? known.devices : [];
    const devices = pod.devices.length > 0 ? pod.devices : assumed;
    if (
      known?.nodeName === nodeName &&
      known.pod.shape === pod.shape &&
      known.pod.terminating === pod.terminating &&
      (known.devices === devices || known.devices.join() === devices.join())
    ) {
      // Most pod updates change only the status, so the node's cached results stay valid.
      this.#pods.set(pod.uid, { ...known, pod, assumed: false });
      const info = this.#infoOf(nodeName);
      info.entries.set(pod.uid, pod);
      // The start time affects the choice of preemption victims.
      if (known.pod.startedAtMillis !== pod.startedAtMillis) this.#bumpGeneration(info);
      return false;
    }
    this.remove(pod.uid);
    this.#add({ pod, nodeName, devices, assumed: false });
    return true;
  }

  /** Removes a deleted or terminated pod. Does nothing if the pod is unknown. */
  remove(uid: string): void {
    const known = this.#pods.get(uid);
    if (known === undefined) return;
    this.#pods.delete(uid);
    const info = this.#infoOf(known.nodeName);
    info.removePod(known.pod, known.devices);
    if (info.known) this.#indexes.podMoved(known.pod, info, -1);
    this.#bumpGeneration(info);
    this.#dropIfUnused(info);
  }

  has(uid: string): boolean {
    return this.#pods.has(uid);
  }

  /** Returns the node that the pod is bound to or assumed on. */
  nodeOf(uid: string): string | undefined {
    return this.#pods.get(uid)?.nodeName;
  }

  node(name: string): NodeView | undefined {
    const info = this.#nodes.get(name);
    return info?.known === true ? info : undefined;
  }

  /** A counter that increases with every change to a node or its pods. */
  get generation(): number {
    return this.#generation;
  }

  /**
   * Returns the existing nodes in name order. The snapshot is live until a node is added or removed, or its
   * labels or taints change.
   */
  snapshot(): NodeSnapshot {
    this.#snapshot ??= this.#createSnapshot();
    return this.#snapshot;
  }

  #createSnapshot(): NodeSnapshot {
    const nodes = [...this.#nodes.values()]
      .filter((info) => info.known)
      .toSorted((a, b) => compareStrings(a.name, b.name));
    const topologies = new Map<string, Topology>();
    const indexes = this.#hasSameNodes ? this.#indexes.handOver() : new PodIndexes();
    this.#hasSameNodes = true;
    this.#indexes = indexes;
    const snapshot: NodeSnapshot = {
      nowMillis: this.#nowMillis,
      series: this.#seriesAt(this.#nowMillis),
      nodes,
      node: (name) => this.node(name),
      generations: this.#generations,
      isRoomMade: () => this.#nominations.size > 0,
      objects: this.#objects,
      nodesWithImage: this.#nodesWithImage,
      topology: (key) => {
        let topology = topologies.get(key);
        if (topology === undefined) {
          topology = new Topology(key, nodes);
          if (topologies.size >= topologiesMax.value) topologies.clear();
          topologies.set(key, topology);
        }
        return topology;
      },
      index: (make) => indexes.get(make, snapshot),
    };
    return snapshot;
  }

  #countImages(images: NodeView['images'], by: 1 | -1): void {
    for (const name of images.keys()) {
      const count = (this.#nodesWithImage.get(name) ?? 0) + by;
      if (count === 0) this.#nodesWithImage.delete(name);
      else this.#nodesWithImage.set(name, count);
    }
  }

  #add(entry: CachedPod): void {
    this.nominate(entry.pod, undefined);
    this.#pods.set(entry.pod.uid, entry);
    const info = this.#infoOf(entry.nodeName);
    info.addPod(entry.pod, entry.devices);
    if (info.known) this.#indexes.podMoved(entry.pod, info, 1);
    this.#bumpGeneration(info);
  }

  /** Generations are global, so that a new node in a reused slot is never mistaken for the previous one. */
  #bumpGeneration(info: NodeInfo): void {
    info.generation = this.#generations.bySlot[info.slot] = ++this.#generation;
  }

  /** Returns the node's entry, creating it if needed, because a pod may be observed before its node. */
  #infoOf(name: string): NodeInfo {
    return this.#nodes.getOrInsertComputed(
      name,
      () => new NodeInfo(name, this.#freeSlots.pop() ?? this.#slotCount++),
    );
  }

  #dropIfUnused(info: NodeInfo): void {
    if (info.known || info.entries.size > 0) return;
    this.#nodes.delete(info.name);
    this.#freeSlots.push(info.slot);
  }
}

function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
