import type { Node } from '../../../../src/api/types/node.ts';
import { must } from '../../../../src/base/assert.ts';
import { amountNamed } from '../../../../src/scheduler/state/amounts.ts';
import { tightestDevices } from '../../../../src/scheduler/state/gpus.ts';
import { NodeInfo, type NodeView } from '../../../../src/scheduler/state/node-view.ts';
import type { PodShape, PodView } from '../../../../src/scheduler/state/pod-view.ts';

/** The resources that are in use on each node, as its kubelet would know them. It trusts no scheduler. */
export class NodeLedger {
  readonly #nodes = new Map<string, NodeInfo>();

  constructor(nodes: readonly Node[]) {
    for (const [slot, node] of nodes.entries()) {
      const info = new NodeInfo(node.metadata.name, slot);
      info.setNode(node);
      this.#nodes.set(info.name, info);
    }
  }

  node(name: string): NodeView {
    return must(this.#nodes.get(name));
  }

  /** Adds a pod, and returns it with its GPUs. They are chosen here if the scheduler assigned none. */
  add(pod: PodView, nodeName: string): PodView {
    const node = must(this.#nodes.get(nodeName));
    const { gpu } = pod.shape;
    const isUnassigned = gpu !== undefined && gpu.byDevicePlugin !== true && pod.devices.length === 0;
    const devices = isUnassigned ? tightestDevices(gpu, node.gpus) : pod.devices;
    const placed = { ...pod, nodeName, devices };
    node.addPod(placed, devices);
    return placed;
  }

  /** Removes a pod that `add` returned. */
  remove(pod: PodView): void {
    must(this.#nodes.get(must(pod.nodeName))).removePod(pod, pod.devices);
  }

  /** Returns the name of a resource of which the node's pods request more than it has, if there is one. */
  overcommittedResource(nodeName: string): string | undefined {
    const { requested, allocatable, pods, podCountMax, gpus } = this.node(nodeName);
    if (requested.milliCpu > allocatable.milliCpu) return 'cpu';
    if (requested.memoryBytes > allocatable.memoryBytes) return 'memory';
    if (pods.size > podCountMax) return 'pods';
    for (const [name, amount] of Object.entries(requested.others))
      if (amount > amountNamed(allocatable.others, name)) return name;
    const lacksDevices = ({ shape: { gpu }, devices }: PodView): boolean =>
      (gpu !== undefined && gpu.byDevicePlugin !== true && devices.length < gpu.count) ||
      devices.some((device) => device >= gpus.milliLeft.length);
    return gpus.milliLeft.some((left) => left < 0) || [...pods.values()].some(lacksDevices)
      ? 'GPUs'
      : undefined;
  }

  /** Reports whether the free resources suffice for `count` more pods. Other constraints are not considered. */
  hasRoom({ requests, gpu }: PodShape, count: number): boolean {
    const times = (free: number, wanted: number): number =>
      wanted === 0 ? Infinity : Math.max(0, Math.floor(free / wanted));
    let room = 0;
    for (const { allocatable, requested, podCountMax, pods, gpus } of this.#nodes.values()) {
      const shares = gpus.milliLeft.reduce((sum, left) => sum + times(left, gpu?.milli ?? Infinity), 0);
      room += Math.min(
        times(podCountMax - pods.size, 1),
        times(allocatable.milliCpu - requested.milliCpu, requests.milliCpu),
        times(allocatable.memoryBytes - requested.memoryBytes, requests.memoryBytes),
        times(shares, gpu?.count ?? 0),
        ...Object.entries(requests.others).map(([name, amount]) =>
          times(amountNamed(allocatable.others, name) - amountNamed(requested.others, name), amount),
        ),
      );
      if (room >= count) return true;
    }
    return false;
  }
}
