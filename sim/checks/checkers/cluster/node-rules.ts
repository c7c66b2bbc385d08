/** What the node lifecycle controller must derive from the conditions of nodes. */

import { equalJson } from '../../../../src/api/formats/json.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import { isPodReady } from '../../../../src/api/pods/state.ts';
import type { Node, Taint } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../../src/client/resources.ts';
import { cacheNameOf } from '../../../cluster/api-request.ts';
import type { Problem, Write } from '../workloads/workload-checker.ts';
import { namesakesSince } from './past-versions.ts';

const evictionCauses: Record<string, (node: Node) => boolean> = {
  'not-ready': (node) => (statusOf(node, 'Ready') ?? 'False') === 'False',
  unreachable: (node) => statusOf(node, 'Ready') === 'Unknown',
};
const taintCauses: typeof evictionCauses = {
  ...evictionCauses,
  'memory-pressure': (node) => statusOf(node, 'MemoryPressure') === 'True',
  'disk-pressure': (node) => statusOf(node, 'DiskPressure') === 'True',
  'pid-pressure': (node) => statusOf(node, 'PIDPressure') === 'True',
  'network-unavailable': (node) => statusOf(node, 'NetworkUnavailable') === 'True',
  unschedulable: ({ spec }) => spec.unschedulable === true,
};
const causes = new Map(
  Object.entries({ NoSchedule: taintCauses, NoExecute: evictionCauses }).flatMap(([effect, some]) =>
    Object.entries(some).map(([name, cause]) => [`node.kubernetes.io/${name}:${effect}`, cause]),
  ),
);
const textOf = ({ key, effect }: Taint): string => `${key}:${effect}`;

export const statusOf = ({ status }: Node, type: string) =>
  status?.conditions?.find((one) => one.type === type)?.status;
export const managedTaints = ({ spec }: Node) =>
  (spec.taints ?? []).map(textOf).filter((one) => causes.has(one));
export const isEvicting = (node: Node): boolean =>
  managedTaints(node).some((one) => one.endsWith('NoExecute'));
export const dueTaints = (node: Node, evicts: boolean): string[] =>
  [...causes.keys()].filter((one) => causes.get(one)!(node) && (evicts || one.endsWith('NoSchedule')));

/** Evictions stop if all nodes are lost, and slow down or stop in a zone that has lost most but not all. */
export function mayEvict(node: Node, all: readonly Node[], isUp: (node: Node) => boolean): boolean {
  const zone = all.filter((other) => zoneOf(other) === zoneOf(node));
  const lost = zone.filter((other) => !isUp(other)).length;
  return all.some(isUp) && (lost === zone.length || lost < 3 || lost / zone.length < 0.55);
}

export function zoneOf({ metadata: { labels = {} } }: Node): string {
  return [labels['topology.kubernetes.io/region'], labels['topology.kubernetes.io/zone']].join();
}

export function checkNodeWrite({ object: node, previous = node }: Write<Node>): Problem {
  const [before, after] = [previous.spec.taints ?? [], node.spec.taints ?? []];
  const added = after.filter((one) => !before.some((other) => equalJson(one, other)));
  const removed = before.filter((one) => !after.some((other) => equalJson(one, other)));
  const wrong =
    added.find((one) => !causes.get(textOf(one))?.(node) || (one.effect === 'NoExecute' && !one.timeAdded)) ??
    removed.find(
      (one) => !causes.has(textOf(one)) || dueTaints(node, isEvicting(node)).includes(textOf(one)),
    );
  const lost = previous.status?.conditions?.find(({ type }) => statusOf(node, type) === undefined);
  return wrong ? `changed the taint ${textOf(wrong)}` : lost && `removed the condition ${lost.type}`;
}

/** The node's state must be no older than the pod's, because a kubelet that has returned writes both. */
export function checkUnreadyPod({ object: pod, previous = pod, request, view, state }: Write<Pod>): Problem {
  if (isPodReady(pod) || !isPodReady(previous)) return undefined;
  const readMillis = view.firstSeenMillis(pods, previous, 'resourceVersion');
  const position = state.history.oldestPosition(cacheNameOf(request, 'nodes'), readMillis, Infinity);
  const revision = Math.max(position ?? 0, view.oldestRevision(nodes));
  const seen = namesakesSince<Node>(state.history, { kind: 'Node', name: pod.spec.nodeName ?? '' }, revision);
  return seen.length > 0 && seen.every(isNodeReady)
    ? `marked the pod ${pod.metadata.name} as not Ready, although its node was Ready`
    : undefined;
}
