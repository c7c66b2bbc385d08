import { equalJson } from '../../../../src/api/formats/json.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { nodes } from '../../../../src/client/resources.ts';
import type { createCore } from '../../../../src/scheduler/create-core.ts';
import type { NodeView } from '../../../../src/scheduler/state/node-view.ts';
import type { Term } from './term.ts';

export type InspectedCore = ReturnType<typeof createCore>;

/** Returns how the scheduler's cache and queue differ from what its informers and decisions imply, if they do. */
export function cacheProblem(core: InspectedCore, term: Term): string | undefined {
  for (const node of term.seen.cached(nodes)) {
    const view = core.node(node.metadata.name);
    const problem = view === undefined ? 'is missing' : viewProblem(view, node, term);
    if (problem !== undefined) return `the scheduler's cache of the node ${keyOf(node)} ${problem}`;
  }
  const waiting = term.pending().filter(({ metadata }) => !term.preempted.has(metadata.uid));
  const queued = Object.values(core.pendingCounts()).reduce((sum, count) => sum + count, 0);
  return queued < waiting.length ? `the queue has ${queued} pods, but ${waiting.map(keyOf)} wait` : undefined;
}

function viewProblem(view: NodeView, { metadata, spec }: Node, term: Term): string | undefined {
  const { taints = [], unschedulable = false } = spec;
  if (
    !equalJson([view.labels, view.taints, view.unschedulable], [metadata.labels ?? {}, taints, unschedulable])
  )
    return 'has outdated labels, taints or schedulability';
  const cached = [...view.pods.values()];
  const placed = term.placed().flatMap(({ pod, node }) => (node === view.name ? pod : []));
  if (cached.length !== placed.length || placed.some((pod) => !view.pods.has(pod.metadata.uid)))
    return `has [${cached.map(({ key }) => key)}] instead of [${placed.map(keyOf)}]`;
  for (const pod of placed.filter((one) => one.spec.nodeName !== undefined))
    if (!equalJson(view.pods.get(pod.metadata.uid)!.shape.labels, pod.metadata.labels ?? {}))
      return `has outdated labels of the pod ${keyOf(pod)}`;
  const nominee = view.nominated.find(({ uid }) => !term.pending().some((pod) => pod.metadata.uid === uid));
  if (nominee !== undefined) return `still has the nomination of ${nominee.key}`;
  const miscounted = (['milliCpu', 'memoryBytes'] as const).some(
    (field) => view.requested[field] !== cached.reduce((sum, { shape }) => sum + shape.requests[field], 0),
  );
  return miscounted ? "has other requests than the sum of its pods'" : undefined;
}
