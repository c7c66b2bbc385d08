/** Finds the nodes that a pod could ever use, whatever other workloads run. */

import type { Node } from '../../../src/api/types/node.ts';
import { placeRunning, type Run } from '../arrange.ts';
import { nextViewOf, type PlanPod, type PlanView } from '../inventory.ts';
import type { Placement } from '../placement.ts';

/** Returns a function that selects those of `nodes` which would accept a pod if they had only their own pods. */
export function createEmptyFit(run: Run, nodes: readonly Node[]): (pod: PlanPod) => readonly Node[] {
  let empty: Placement | undefined;
  return (pod) => {
    empty ??= placeEmpty(run, nodes);
    return empty.feasibleNodes(withoutPodRules(nextViewOf(pod)));
  };
}

/** Returns the nodes with only their own pods. */
export function placeEmpty(run: Run, nodes: readonly Node[]): Placement {
  const daemons = nodes.flatMap((node) => run.inventory.podsOfNode(node));
  return placeRunning(run, nodes, daemons);
}

/** Drops the rules about other pods, which an empty cluster cannot meet. */
export function withoutPodRules(view: PlanView): PlanView {
  const { podAffinity: _rules, ...affinity } = view.shape.affinity;
  return { ...view, shape: { ...view.shape, affinity, topologySpreadConstraints: [] } };
}
