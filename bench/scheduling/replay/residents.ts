/** A node's residents are its DaemonSet pods and static pods. They use its resources, but are not jobs. */

import { podsOnNode } from '../../../sim/manifests/dumps/node-pods.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { listedAmounts, RunningTotal, type Amounts } from '../../../src/scheduler/state/amounts.ts';
import { PodViews, type PodView } from '../../../src/scheduler/state/pod-view.ts';
import type { Trace } from './trace.ts';

/** No policy manages or preempts a resident, because a run has no controller that would create it again. */
const unmanaged = { priority: 2 ** 31 - 1, schedulerName: 'none' };
const views = new PodViews();

export function residentPods({ nodePods }: Trace, node: Node): readonly Pod[] {
  return podsOnNode(nodePods, node).map((pod) => ({ ...pod, spec: { ...pod.spec, ...unmanaged } }));
}

export function residentViews(trace: Trace, node: Node): readonly PodView[] {
  return residentPods(trace, node).map((pod) => views.of(pod));
}

export function residentRequests(trace: Trace, node: Node): Amounts {
  const total = new RunningTotal();
  for (const { shape } of residentViews(trace, node)) total.add(shape.requests);
  return total;
}

/** Returns the node with only the CPU and memory that its residents leave. */
export function withoutResidents(trace: Trace, node: Node): Node {
  if (trace.nodePods === undefined) return node;
  const { allocatable = {} } = node.status ?? {};
  const [all, used] = [listedAmounts(allocatable), residentRequests(trace, node)];
  const cpu = `${Math.max(0, all.milliCpu - used.milliCpu)}m`;
  const memory = `${Math.max(0, all.memoryBytes - used.memoryBytes)}`;
  return { ...node, status: { ...node.status, allocatable: { ...allocatable, cpu, memory } } };
}
