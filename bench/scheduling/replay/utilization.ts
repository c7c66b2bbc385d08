import { totalMilliLeft } from '../../../src/scheduler/state/gpus.ts';
import { nodeFragmentation } from '../../../src/scheduler/policies/fragmentation.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodShape } from '../../../src/scheduler/state/pod-view.ts';
import type { TypicalPod } from '../../../src/scheduler/policies/typical-pods.ts';
import { TimeWeighted } from './time-weighted.ts';
import type { NodeSnapshot } from '../../../src/scheduler/state/node-snapshot.ts';

/**
 * The power of a node that has pods, at zero and at full CPU allocation. A node without pods counts as off.
 */
const idleWatts = 200;
const busyWatts = 400;

/** The state of the cluster at one time. Percentages are of its capacity. */
export interface Sample {
  readonly atMillis: number;
  readonly cpuPercent: number;
  readonly memoryPercent: number;
  readonly gpuPercent: number;
  /** The GPUs that are free but that the next pod is not expected to be able to use. */
  readonly fragmentedPercent: number;
  readonly pendingPods: number;
}

export interface UtilizationMeans extends Omit<Sample, 'atMillis'> {
  readonly nodesOn: number;
  readonly energyKwh: number;
}

/**
 * Tracks the cluster's utilization exactly, by updating after every change. It counts requests, not actual
 * usage.
 */
export class UtilizationTracker {
  readonly cpu: TimeWeighted;
  readonly memory: TimeWeighted;
  readonly gpu: TimeWeighted;
  readonly fragmented: TimeWeighted;
  readonly pending: TimeWeighted;
  readonly nodesOn: TimeWeighted;
  readonly #typicalPods: readonly TypicalPod[];
  readonly #fragmentation = new Map<string, number>();
  readonly #podsOn = new Map<string, number>();
  #milliCpu = 0;
  #memoryBytes = 0;
  #gpuMilli = 0;

  constructor(snapshot: NodeSnapshot, typicalPods: readonly TypicalPod[], fromMillis: number) {
    const gauge = (): TimeWeighted => new TimeWeighted(fromMillis);
    [this.cpu, this.memory, this.gpu] = [gauge(), gauge(), gauge()];
    [this.fragmented, this.pending, this.nodesOn] = [gauge(), gauge(), gauge()];
    this.#typicalPods = typicalPods;
    for (const node of snapshot.nodes) {
      this.#milliCpu += node.allocatable.milliCpu;
      this.#memoryBytes += node.allocatable.memoryBytes;
      this.#gpuMilli += totalMilliLeft(node.gpus);
    }
    for (const node of snapshot.nodes) this.#updateFragmentation(node, fromMillis);
  }

  /** Records that a pod was added to a node (`by` is 1) or removed from it (`by` is -1). */
  recordPodChange(
    { requests, gpu }: PodShape,
    node: NodeView | undefined,
    nodeName: string,
    by: 1 | -1,
    atMillis: number,
  ): void {
    this.cpu.add(by * requests.milliCpu, atMillis);
    this.memory.add(by * requests.memoryBytes, atMillis);
    if (gpu !== undefined) this.gpu.add(by * gpu.count * gpu.milli, atMillis);
    const pods = (this.#podsOn.get(nodeName) ?? 0) + by;
    this.#podsOn.set(nodeName, pods);
    if (pods === 0 || (pods === 1 && by === 1)) this.nodesOn.add(by, atMillis);
    if (node !== undefined) this.#updateFragmentation(node, atMillis);
  }

  sample(atMillis: number): Sample {
    const percent = (amount: number, of: number): number => (of === 0 ? 0 : (100 * amount) / of);
    return {
      atMillis,
      cpuPercent: percent(this.cpu.value, this.#milliCpu),
      memoryPercent: percent(this.memory.value, this.#memoryBytes),
      gpuPercent: percent(this.gpu.value, this.#gpuMilli),
      fragmentedPercent: percent(this.fragmented.value, this.#gpuMilli),
      pendingPods: this.pending.value,
    };
  }

  /** Returns the time-weighted means up to `atMillis`. */
  means(atMillis: number): UtilizationMeans {
    const percent = (gauge: TimeWeighted, of: number): number =>
      of === 0 ? 0 : (100 * gauge.mean(atMillis)) / of;
    const perNode = this.#milliCpu / Math.max(1, this.#fragmentation.size);
    const wattMillis =
      idleWatts * this.nodesOn.area(atMillis) + ((busyWatts - idleWatts) * this.cpu.area(atMillis)) / perNode;
    return {
      cpuPercent: percent(this.cpu, this.#milliCpu),
      memoryPercent: percent(this.memory, this.#memoryBytes),
      gpuPercent: percent(this.gpu, this.#gpuMilli),
      fragmentedPercent: percent(this.fragmented, this.#gpuMilli),
      pendingPods: this.pending.mean(atMillis),
      nodesOn: this.nodesOn.mean(atMillis),
      energyKwh: wattMillis / 3.6e9,
    };
  }

  #updateFragmentation(node: NodeView, atMillis: number): void {
    const before = this.#fragmentation.get(node.name) ?? 0;
    const now = this.#gpuMilli === 0 ? 0 : nodeFragmentation(node, this.#typicalPods);
    this.#fragmentation.set(node.name, now);
    this.fragmented.add(now - before, atMillis);
  }
}
