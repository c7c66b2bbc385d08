import type { Node, Taint } from '../../api/types/node.ts';
import { amountNamed, listedAmounts, RunningTotal, type Amounts, type CpuAndMemory } from './amounts.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { gpuCountOf, gpuModelOf, wholeGpuMilli, type Gpus } from './gpus.ts';
import type { PodIndex, PodIndexMaker } from './pod-indexes.ts';
import type { PodView } from './pod-view.ts';
import type { Topology } from './topology.ts';

/** A node as plugins see it: what it has, and the pods on it. */
export interface NodeView {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  readonly unschedulable: boolean;
  /** Size in bytes of each image it has, by every name of the image. */
  readonly images: ReadonlyMap<string, number>;
  readonly allocatable: Amounts;
  /** How many pods it takes. */
  readonly podCountMax: number;
  /** By uid: bound and assumed. */
  readonly pods: ReadonlyMap<string, PodView>;
  /** Sum of the requests of its pods. */
  readonly requested: Amounts;
  /** The same with the defaults that scores count. */
  readonly scoredRequested: CpuAndMemory;
  readonly gpus: Gpus;
  /** Pods that room is made for here; they are not among `pods`. */
  readonly nominated: readonly PodView[];
  /** Another number after every change of the above; no two nodes ever have the same. */
  readonly generation: number;
  /** Small, and of no other node that is there: where a table has this node's row. */
  readonly slot: number;
}

/** All nodes at one moment. Read-only, and unchanged while a pod is being scheduled. */
export interface NodeSnapshot {
  /** In name order. */
  readonly nodes: readonly NodeView[];
  node(name: string): NodeView | undefined;
  /** Whether there is a node with `nominated` pods. */
  isRoomMade(): boolean;
  readonly objects: ClusterObjects;
  /** How many nodes have an image, by each of its names. */
  readonly nodesWithImage: ReadonlyMap<string, number>;
  /** The nodes by their value of the label `key`. */
  topology(key: string): Topology;
  /** What `make` makes, with all the pods in it that are on the nodes. */
  index<T extends PodIndex>(make: PodIndexMaker<T>): T;
}

const nothing: Amounts = { milliCpu: 0, memoryBytes: 0, others: {} };

/** A node in the cache: a NodeView whose sums follow its pods. */
export class NodeInfo implements NodeView {
  readonly name: string;
  readonly slot: number;
  labels: Readonly<Record<string, string>> = {};
  taints: readonly Taint[] = [];
  unschedulable = false;
  images: ReadonlyMap<string, number> = new Map();
  allocatable = nothing;
  podCountMax = 0;
  gpus: { model: string; milliLeft: number[] } = { model: '', milliLeft: [] };
  nominated: readonly PodView[] = [];
  generation = 0;
  /** False while only pods say that it exists. */
  known = false;
  readonly pods = new Map<string, PodView>();
  /** By device; a pod may be seen before the node says that it has the device. */
  readonly #gpuMilliUsed: number[] = [];
  readonly requested = new RunningTotal();
  readonly scoredRequested = { milliCpu: 0, memoryBytes: 0 };

  constructor(name: string, slot: number) {
    this.name = name;
    this.slot = slot;
  }

  /** A node like `view`, to try out on it what would be. */
  static copyOf(view: NodeView): NodeInfo {
    const copy = new NodeInfo(view.name, view.slot);
    copy.labels = view.labels;
    copy.taints = view.taints;
    copy.unschedulable = view.unschedulable;
    copy.images = view.images;
    copy.allocatable = view.allocatable;
    copy.podCountMax = view.podCountMax;
    copy.gpus = { model: view.gpus.model, milliLeft: [...view.gpus.milliLeft] };
    copy.#gpuMilliUsed.push(...view.gpus.milliLeft.map((left) => wholeGpuMilli - left));
    copy.known = true;
    for (const [uid, pod] of view.pods) copy.pods.set(uid, pod);
    copy.requested.add(view.requested);
    copy.scoredRequested.milliCpu = view.scoredRequested.milliCpu;
    copy.scoredRequested.memoryBytes = view.scoredRequested.memoryBytes;
    return copy;
  }

  setNode({ metadata, spec, status }: Node): void {
    this.known = true;
    this.labels = metadata.labels ?? {};
    this.taints = spec.taints ?? [];
    this.unschedulable = spec.unschedulable === true;
    this.images = new Map(
      (status?.images ?? []).flatMap(({ names = [], sizeBytes = 0 }) =>
        names.map((name) => [name, sizeBytes]),
      ),
    );
    this.allocatable = listedAmounts(status?.allocatable ?? {});
    this.podCountMax = amountNamed(this.allocatable.others, 'pods');
    this.gpus = {
      model: gpuModelOf(metadata),
      milliLeft: Array.from({ length: gpuCountOf(this.allocatable) }, (_, device) =>
        this.#gpuMilliLeft(device),
      ),
    };
  }

  addPod(pod: PodView, devices: readonly number[]): void {
    this.pods.set(pod.uid, pod);
    this.#count(pod, devices, 1);
  }

  /** `pod` and `devices` as they were added. */
  removePod(pod: PodView, devices: readonly number[]): void {
    this.pods.delete(pod.uid);
    this.#count(pod, devices, -1);
  }

  #count({ shape }: PodView, devices: readonly number[], sign: 1 | -1): void {
    for (const device of devices) {
      this.#gpuMilliUsed[device] = (this.#gpuMilliUsed[device] ?? 0) + sign * (shape.gpu?.milli ?? 0);
      if (device < this.gpus.milliLeft.length) this.gpus.milliLeft[device] = this.#gpuMilliLeft(device);
    }
    this.requested.add(shape.requests, sign);
    this.scoredRequested.milliCpu += sign * shape.scoredOnNode.milliCpu;
    this.scoredRequested.memoryBytes += sign * shape.scoredOnNode.memoryBytes;
  }

  #gpuMilliLeft(device: number): number {
    return wholeGpuMilli - (this.#gpuMilliUsed[device] ?? 0);
  }
}
