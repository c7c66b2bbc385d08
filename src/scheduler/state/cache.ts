import { assert, must } from '../../base/assert.ts';
import { compareStrings } from '../../base/order.ts';
import type { Node } from '../../api/types/node.ts';
import { KnownObjects, type ObjectKinds } from './cluster-objects.ts';
import { NodeInfo, type NodeSnapshot, type NodeView } from './node-view.ts';
import { PodIndexes } from './pod-indexes.ts';
import type { PodView } from './pod-view.ts';
import { Topology } from './topology.ts';

interface CachedPod {
  readonly pod: PodView;
  readonly nodeName: string;
  /** Of the node's, by index, those that it has. */
  readonly devices: readonly number[];
  /** Placed by us, not yet seen back from the API. */
  readonly assumed: boolean;
}

/** Labels by which nodes are told apart at a time; there are few, but it is pods that name them. */
const topologiesMax = 64;

/**
 * What the scheduler believes of the cluster: the nodes and the pods on them. A pod is *assumed* on its node the
 * moment it is decided, so that the next cycle counts it; it is confirmed when the API shows it bound, or
 * forgotten when binding failed (kube: scheduler cache).
 *
 * Nothing is copied for a cycle, for a cycle is synchronous: the snapshot is the cache itself, and each node's
 * generation tells what is new since the last look.
 */
export class SchedulerCache {
  readonly #nodes = new Map<string, NodeInfo>();
  readonly #pods = new Map<string, CachedPod>();
  readonly #objects = new KnownObjects();
  readonly #nodesWithImage = new Map<string, number>();
  /** undefined after a node came, went or moved. */
  #snapshot: NodeSnapshot | undefined;
  /** Of the snapshot. */
  #indexes = new PodIndexes();
  /** The node that room is made on, by the pod's uid. */
  readonly #nominations = new Map<string, NodeInfo>();
  readonly #freeSlots: number[] = [];
  #slotCount = 0;
  #generation = 0;

  setNode(node: Node): void {
    const info = this.#infoOf(node.metadata.name);
    const { known, labels, taints, images } = info;
    info.setNode(node);
    if (!known || !isSame(labels, info.labels) || !isSame(taints, info.taints)) this.#snapshot = undefined;
    this.#countImages(images, -1);
    this.#countImages(info.images, 1);
    this.#changed(info);
  }

  removeNode(name: string): void {
    const info = this.#nodes.get(name);
    if (info === undefined) return;
    info.known = false;
    this.#countImages(info.images, -1);
    info.images = new Map();
    for (const pod of info.nominated) this.nominate(pod, undefined);
    this.#snapshot = undefined;
    this.#dropIfUnused(info);
  }

  /** An object that is neither node nor pod came or changed; `undefined`: it is gone. Tells whether that is news. */
  setObject<K extends keyof ObjectKinds>(kind: K, name: string, value: ObjectKinds[K] | undefined): boolean {
    const isNews = this.#objects.set(kind, name, value);
    // What indexes count may depend on the labels of namespaces.
    if (isNews && kind === 'namespaces') this.#snapshot = undefined;
    return isNews;
  }

  /** Room is made for `pod` on the node, until it has one or is nominated elsewhere; undefined: no more. */
  nominate(pod: PodView, nodeName: string | undefined): void {
    const before = this.#nominations.get(pod.uid);
    if (before !== undefined) {
      before.nominated = before.nominated.filter(({ uid }) => uid !== pod.uid);
      this.#nominations.delete(pod.uid);
    }
    const info = nodeName === undefined ? undefined : this.#nodes.get(nodeName);
    if (info?.known !== true) return;
    info.nominated = [...info.nominated, pod];
    this.#nominations.set(pod.uid, info);
  }

  /** The scheduler decided; the API does not know yet. */
  assume(pod: PodView, nodeName: string, devices: readonly number[] = []): void {
    assert(!this.#pods.has(pod.uid), () => `pod ${pod.key} has a node already`);
    this.#add({ pod: { ...pod, devices }, nodeName, devices, assumed: true });
  }

  /** Takes an assumption back; nothing if the pod has been confirmed or is gone meanwhile. */
  forget(uid: string): void {
    if (this.#pods.get(uid)?.assumed === true) this.remove(uid);
  }

  /**
   * The API shows `pod` on `pod.nodeName`. It keeps the devices that it was assumed to have there, unless it says which it
   * has. Tells whether plugins see a difference.
   */
  confirm(pod: PodView): boolean {
    const nodeName = must(pod.nodeName, () => `pod ${pod.key} is on no node`);
    const known = this.#pods.get(pod.uid);
    const assumed = known?.nodeName === nodeName ? known.devices : [];
    const devices = pod.devices.length > 0 ? pod.devices : assumed;
    if (
      known?.nodeName === nodeName &&
      known.pod.shape === pod.shape &&
      known.pod.terminating === pod.terminating &&
      known.devices.join() === devices.join()
    ) {
      // Most changes of a pod are of its status: what is remembered of the node stays right.
      this.#pods.set(pod.uid, { ...known, pod, assumed: false });
      const info = this.#infoOf(nodeName);
      info.pods.set(pod.uid, pod);
      // Whoever has run for longer is not the first to go.
      if (known.pod.startedAtMillis !== pod.startedAtMillis) this.#changed(info);
      return false;
    }
    this.remove(pod.uid);
    this.#add({ pod, nodeName, devices, assumed: false });
    return true;
  }

  /** The pod is gone, or has ended. Nothing if it is not known. */
  remove(uid: string): void {
    const known = this.#pods.get(uid);
    if (known === undefined) return;
    this.#pods.delete(uid);
    const info = this.#infoOf(known.nodeName);
    info.removePod(known.pod, known.devices);
    if (info.known) this.#indexes.podMoved(known.pod, info, -1);
    this.#changed(info);
    this.#dropIfUnused(info);
  }

  has(uid: string): boolean {
    return this.#pods.has(uid);
  }

  /** The node that the pod is on, or is assumed to be on. */
  nodeOf(uid: string): string | undefined {
    return this.#pods.get(uid)?.nodeName;
  }

  node(name: string): NodeView | undefined {
    const info = this.#nodes.get(name);
    return info?.known === true ? info : undefined;
  }

  /** Another number after every change of a node or its pods. */
  get generation(): number {
    return this.#generation;
  }

  /** The nodes that exist, in name order. It follows the cache until a node comes, goes or changes its labels or taints. */
  snapshot(): NodeSnapshot {
    this.#snapshot ??= this.#makeSnapshot();
    return this.#snapshot;
  }

  #makeSnapshot(): NodeSnapshot {
    const nodes = [...this.#nodes.values()]
      .filter((info) => info.known)
      .toSorted((a, b) => compareStrings(a.name, b.name));
    const topologies = new Map<string, Topology>();
    const indexes = new PodIndexes();
    this.#indexes = indexes;
    const snapshot: NodeSnapshot = {
      nodes,
      node: (name) => this.node(name),
      isRoomMade: () => this.#nominations.size > 0,
      objects: this.#objects,
      nodesWithImage: this.#nodesWithImage,
      topology: (key) => {
        let topology = topologies.get(key);
        if (topology === undefined) {
          topology = new Topology(key, nodes);
          if (topologies.size >= topologiesMax) topologies.clear();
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
    this.#changed(info);
  }

  /** Generations count over all nodes, so that a slot's next node is never taken for its last one. */
  #changed(info: NodeInfo): void {
    info.generation = ++this.#generation;
  }

  /** A pod may be seen before its node is. */
  #infoOf(name: string): NodeInfo {
    let info = this.#nodes.get(name);
    if (info === undefined) {
      info = new NodeInfo(name, this.#freeSlots.pop() ?? this.#slotCount++);
      this.#nodes.set(name, info);
    }
    return info;
  }

  #dropIfUnused(info: NodeInfo): void {
    if (info.known || info.pods.size > 0) return;
    this.#nodes.delete(info.name);
    this.#freeSlots.push(info.slot);
  }
}

function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
