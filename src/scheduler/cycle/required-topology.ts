/** Keeps the pods of a gang in one domain, such as a rack. Callers try each domain, with a node selector for it. */

import type { JobSpec } from '../jobs/job.ts';
import { roomOn } from '../jobs/room.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';

/** Results are cached by shape, so each domain must keep its own. */
const confinedShapes = new WeakMap<PodShape, Map<string, PodShape>>();

/** Returns the shape of the first pod that requires a topology. */
export function topologyShapeOf(pods: readonly PodView[]): PodShape | undefined {
  return pods.find(({ shape }) => shape.requiredTopology !== undefined)?.shape;
}

/** Returns the domains of the nodes, with the least room first. If there are none, returns one without nodes. */
export function domainsFor(shape: PodShape, nodes: readonly NodeView[]): readonly string[] {
  const label = shape.requiredTopology!;
  const rooms = new Map<string, number>();
  for (const node of nodes) {
    const domain = node.labels[label];
    if (domain) rooms.set(domain, (rooms.get(domain) ?? 0) + roomOn(node, shape));
  }
  return rooms.size === 0 ? [''] : [...rooms.keys()].toSorted((a, b) => rooms.get(a)! - rooms.get(b)!);
}

/** Returns the shape with a node selector for the domain in place of its required topology. */
export function confineShape(shape: PodShape, domain: string): PodShape {
  const { requiredTopology: label, ...rest } = shape;
  if (label === undefined) return shape;
  const byDomain = confinedShapes.getOrInsertComputed(shape, () => new Map<string, PodShape>());
  // A pod that selects another domain must fit no node.
  const value = (shape.nodeSelector[label] ?? domain) === domain ? domain : '';
  return byDomain.getOrInsertComputed(value, () => ({
    ...rest,
    nodeSelector: { ...shape.nodeSelector, [label]: value },
  }));
}

export function confinePod(pod: PodView, domain: string | undefined): PodView {
  return domain === undefined ? pod : { ...pod, shape: confineShape(pod.shape, domain) };
}

export function requiresTopology({ pod, pods }: JobSpec): boolean {
  return (pods === undefined ? pod.shape.requiredTopology : topologyShapeOf(pods)) !== undefined;
}

/** Calls `attempt` with a job that requires a topology confined to each domain, and returns the first result. */
export function findInDomains<T>(
  job: JobSpec,
  nodes: readonly NodeView[],
  attempt: (confined: JobSpec) => T | undefined,
): T | undefined {
  for (const domain of domainsFor(topologyShapeOf(job.pods ?? [job.pod])!, nodes)) {
    const pods = job.pods?.map((pod) => confinePod(pod, domain));
    const result = attempt({ ...job, pod: confinePod(job.pod, domain), pods });
    if (result !== undefined) return result;
  }
  return undefined;
}
