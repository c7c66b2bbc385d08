import { ownerKinds } from '../../../sim/manifests/dumps/scheduler-inputs.ts';
import { must } from '../../../src/base/assert.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { GivenAmounts } from '../../../src/scheduler/jobs/queue-policy.ts';
import { shapeWith } from '../../../src/scheduler/jobs/room.ts';
import { fragmentation } from '../../../src/scheduler/policies/fragmentation.ts';
import type { TypicalPod } from '../../../src/scheduler/policies/typical-pods.ts';
import type { Amounts } from '../../../src/scheduler/state/amounts.ts';
import { tightestDevices, wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import { NodeInfo } from '../../../src/scheduler/state/node-view.ts';
import type { PodShape } from '../../../src/scheduler/state/pod-view.ts';
import { TimeWeighted } from './time-weighted.ts';

/**
 * The power of a node that has pods, and what its fully allocated CPU and each allocated GPU add, by the name of the
 * series that replaces it. A node without pods counts as off.
 */
export const defaultWatts = { 'idle-power': 200, 'cpu-power': 200, 'gpu-power': 300 };

/** The state of the cluster at one time. Percentages are of its capacity. */
export interface Sample {
  readonly atMillis: number;
  readonly cpuPercent: number;
  readonly memoryPercent: number;
  readonly gpuPercent: number;
  /** The GPUs that are free but that the next pod is not expected to be able to use. */
  readonly fragmentedPercent: number;
  readonly pendingPods: number;
  /** The nodes that make up the capacity. */
  readonly nodeCount: number;
  readonly nodesOn: number;
  /** The price of the nodes so far, if they have one. */
  readonly cost: number | undefined;
  /** The integrals so far, from which `meansBetween` computes. */
  readonly areas: readonly number[];
}

export type Levels = Omit<Sample, 'atMillis' | 'cost' | 'areas'>;

export interface UtilizationMeans extends Levels {
  /** The applications whose replicas all run on one node. Undefined unless pods have such owners. */
  readonly singleNode: number | undefined;
  readonly energyKwh: number;
}

/** Pods of one job on one node. */
export interface NodeShare {
  readonly node: { readonly name: string };
  readonly podCount: number;
  /** Indexes of the node's GPUs that the pods use. If empty, the tightest fit is assumed. */
  readonly devices: readonly number[];
  readonly requests?: GivenAmounts | undefined;
}

interface NodeUsage {
  readonly allocatable: Amounts;
  /** The requests of the pods that belong to the node. They do not make it count as on. */
  readonly resident: Amounts;
  readonly gpus: { readonly model: string; readonly milliLeft: number[] };
  milliCpu: number;
  memoryBytes: number;
  gpuMilli: number;
  podCount: number;
  fragmentedMilli: number;
}

const gaugeNames = [
  'cpu',
  'memory',
  'gpu',
  'fragmented',
  'pending',
  'nodes',
  'nodesOn',
  'singleNode',
  'cpuCapacity',
  'memoryCapacity',
  'gpuCapacity',
  'busyNodes',
] as const;
type GaugeName = (typeof gaugeNames)[number];

/**
 * Tracks the cluster's utilization exactly, by updating after every change. It counts requests, not actual
 * usage.
 */
export class UtilizationTracker {
  readonly #gauges: Readonly<Record<GaugeName, TimeWeighted>>;
  readonly #nodes = new Map<string, NodeUsage>();
  /** For each application, its number of pods on each node. */
  readonly #replicas = new Map<string, Map<string, number>>();
  readonly #typicalPods: () => readonly TypicalPod[];
  readonly #fromMillis: number;

  constructor(typicalPods: () => readonly TypicalPod[], fromMillis: number) {
    const gauges = gaugeNames.map((name) => [name, new TimeWeighted(fromMillis)] as const);
    this.#gauges = Object.fromEntries(gauges) as Record<GaugeName, TimeWeighted>;
    this.#typicalPods = typicalPods;
    this.#fromMillis = fromMillis;
  }

  addNode(node: Node, resident: Amounts, atMillis: number): void {
    const info = new NodeInfo(node.metadata.name, 0);
    info.setNode(node);
    const { allocatable, gpus } = info;
    const usage = {
      allocatable,
      resident,
      gpus,
      milliCpu: resident.milliCpu,
      memoryBytes: resident.memoryBytes,
      gpuMilli: 0,
      podCount: 0,
      fragmentedMilli: 0,
    };
    this.#nodes.set(info.name, usage);
    this.#countCapacity(usage, 1, atMillis);
    this.#updateFragmentation(usage, atMillis);
  }

  /** Removes a node that has no pods. */
  removeNode(name: string, atMillis: number): void {
    const usage = must(this.#nodes.get(name));
    this.#nodes.delete(name);
    this.#countCapacity(usage, -1, atMillis);
    this.#gauges.fragmented.add(-usage.fragmentedMilli, atMillis);
  }

  capacity(): { readonly cpus: number; readonly gpus: number } {
    const { cpuCapacity, gpuCapacity } = this.#gauges;
    return { cpus: cpuCapacity.value / 1000, gpus: gpuCapacity.value / wholeGpuMilli };
  }

  addPending(podCount: number, atMillis: number): void {
    this.#gauges.pending.add(podCount, atMillis);
  }

  /** Adds pods to their node. Returns the share to pass to `release`. */
  allocate(shape: PodShape, share: NodeShare, atMillis: number): NodeShare {
    const { gpu } = shape;
    if (gpu !== undefined && share.devices.length === 0) {
      const { gpus } = must(this.#nodes.get(share.node.name));
      share = { ...share, devices: tightestDevices({ ...gpu, count: gpu.count * share.podCount }, gpus) };
    }
    this.#count(shapeWith(shape, share.requests), share, 1, atMillis);
    return share;
  }

  release(shape: PodShape, share: NodeShare, atMillis: number): void {
    this.#count(shapeWith(shape, share.requests), share, -1, atMillis);
  }

  /** Ignores the resources that the shape does not request, because a dump's nodes may already lack them. */
  overcommittedResource(name: string, { requests, gpu }: PodShape): string | undefined {
    const { allocatable, milliCpu, memoryBytes, gpuMilli, gpus } = must(this.#nodes.get(name));
    if (requests.milliCpu > 0 && milliCpu > allocatable.milliCpu) return 'CPU';
    if (requests.memoryBytes > 0 && memoryBytes > allocatable.memoryBytes) return 'memory';
    return gpu !== undefined && gpuMilli > gpus.milliLeft.length * wholeGpuMilli ? 'GPUs' : undefined;
  }

  sample(atMillis: number, cost: number | undefined): Sample {
    const areas = gaugeNames.map((name) => this.#gauges[name].peek(atMillis));
    return { atMillis, cost, areas, ...meansOf((name) => this.#gauges[name].value, 1) };
  }

  /** Returns the time-weighted means up to `atMillis`. */
  means(atMillis: number): UtilizationMeans {
    return this.#summarize((name) => this.#gauges[name].area(atMillis), atMillis - this.#fromMillis);
  }

  /** Returns the present state in the form of means. */
  current(): Omit<UtilizationMeans, 'energyKwh'> {
    return this.#summarize((name) => this.#gauges[name].value, 1);
  }

  #summarize(area: (name: GaugeName) => number, elapsedMillis: number): UtilizationMeans {
    return {
      ...meansOf(area, elapsedMillis),
      singleNode: this.#replicas.size === 0 ? undefined : ratio(area('singleNode'), elapsedMillis),
      energyKwh:
        (defaultWatts['idle-power'] * area('nodesOn') +
          defaultWatts['cpu-power'] * area('busyNodes') +
          (defaultWatts['gpu-power'] * area('gpu')) / wholeGpuMilli) /
        3.6e9,
    };
  }

  #count(
    { requests, gpu, namespace, owner }: PodShape,
    { node, podCount, devices }: NodeShare,
    sign: 1 | -1,
    at: number,
  ): void {
    const usage = must(this.#nodes.get(node.name));
    const gauges = this.#gauges;
    const pods = sign * podCount;
    gauges.cpu.add(pods * requests.milliCpu, at);
    gauges.busyNodes.add(ratio(pods * requests.milliCpu, usage.allocatable.milliCpu), at);
    gauges.memory.add(pods * requests.memoryBytes, at);
    if (usage.podCount === 0 || usage.podCount + pods === 0) gauges.nodesOn.add(sign, at);
    if (owner !== undefined && ownerKinds.has(owner.kind))
      this.#countReplicas(`${owner.kind}/${namespace}/${owner.name}`, node.name, pods, at);
    usage.podCount += pods;
    usage.milliCpu += pods * requests.milliCpu;
    usage.memoryBytes += pods * requests.memoryBytes;
    if (gpu !== undefined) {
      usage.gpuMilli += pods * gpu.count * gpu.milli;
      gauges.gpu.add(pods * gpu.count * gpu.milli, at);
      for (const device of devices) usage.gpus.milliLeft[device]! -= sign * gpu.milli;
    }
    this.#updateFragmentation(usage, at);
  }

  #countReplicas(application: string, node: string, pods: number, atMillis: number): void {
    const counts = this.#replicas.getOrInsertComputed(application, () => new Map<string, number>());
    const isOnOneNode = (): boolean => counts.size === 1 && [...counts.values()][0]! > 1;
    if (isOnOneNode()) this.#gauges.singleNode.add(-1, atMillis);
    counts.set(node, (counts.get(node) ?? 0) + pods);
    if (counts.get(node) === 0) counts.delete(node);
    if (isOnOneNode()) this.#gauges.singleNode.add(1, atMillis);
  }

  #countCapacity({ allocatable, resident, gpus }: NodeUsage, sign: 1 | -1, atMillis: number): void {
    this.#gauges.nodes.add(sign, atMillis);
    this.#gauges.cpu.add(sign * resident.milliCpu, atMillis);
    this.#gauges.memory.add(sign * resident.memoryBytes, atMillis);
    this.#gauges.cpuCapacity.add(sign * allocatable.milliCpu, atMillis);
    this.#gauges.memoryCapacity.add(sign * allocatable.memoryBytes, atMillis);
    this.#gauges.gpuCapacity.add(sign * gpus.milliLeft.length * wholeGpuMilli, atMillis);
  }

  #updateFragmentation(usage: NodeUsage, atMillis: number): void {
    const { allocatable, milliCpu, gpus, fragmentedMilli: before } = usage;
    if (gpus.milliLeft.length === 0) return;
    usage.fragmentedMilli = fragmentation(allocatable.milliCpu - milliCpu, gpus, this.#typicalPods());
    this.#gauges.fragmented.add(usage.fragmentedMilli - before, atMillis);
  }
}

/** Returns the exact time-weighted means of the period between two samples. */
export function meansBetween(from: Sample, to: Sample): Levels {
  const areas = to.areas.map((area, i) => area - from.areas[i]!);
  return meansOf((name) => areas[gaugeNames.indexOf(name)]!, to.atMillis - from.atMillis);
}

function meansOf(area: (name: GaugeName) => number, elapsedMillis: number): Levels {
  return {
    cpuPercent: 100 * ratio(area('cpu'), area('cpuCapacity')),
    memoryPercent: 100 * ratio(area('memory'), area('memoryCapacity')),
    gpuPercent: 100 * ratio(area('gpu'), area('gpuCapacity')),
    fragmentedPercent: 100 * ratio(area('fragmented'), area('gpuCapacity')),
    pendingPods: ratio(area('pending'), elapsedMillis),
    nodesOn: ratio(area('nodesOn'), elapsedMillis),
    nodeCount: ratio(area('nodes'), elapsedMillis),
  };
}

function ratio(part: number, whole: number): number {
  return whole === 0 ? 0 : part / whole;
}
