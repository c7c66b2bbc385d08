/** Finds how many nodes of a shape the pods need. */

import type { Node } from '../../src/api/types/node.ts';
import { listedAmounts, type CpuAndMemory } from '../../src/scheduler/state/amounts.ts';
import { arrange, displacedPods, moveToFront, type Arrangement, type Run } from './arrange.ts';
import { carryOut, reach, type Execution } from './carry-out.ts';
import type { Inventory, PlanPod } from './inventory.ts';
import { nameOf, zoneOf } from './nodes.ts';
import type { Shape } from './shape-nodes.ts';

/** Kubernetes supports no more. */
export const nodesMax = 5000;

/**
 * Changes to `kept` and new nodes. The steps can need more nodes than their result, as when a spread constraint
 * still counts the zone of a cordoned node.
 */
export function reshape(run: Run, kept: readonly Node[], shape: Shape): Execution {
  const goal = arrangeOnShape(run, kept, shape);
  const fewest = reach(run, goal);
  const isReached = fewest.blocked.size === 0 && fewest.unfit.size <= goal.unfit.size;
  if (shape.count !== undefined || isReached) return fewest;
  const nodes = [...fewest.placement.nodes.values()];
  const count = nodes.length - kept.length;
  const spare = newNodes(shape, 0, Math.min(nodesMax, 2 * (count + shape.zones))).filter(
    (node) => !nodes.includes(node),
  );
  let best = carryOut(run, { nodes: [...nodes, ...spare] });
  if (isWorse(best, fewest) || !isWorse(fewest, best)) return fewest;
  for (let tooFew = 0, enough = spare.length; enough > tooFew + 1;) {
    // A few more nodes are usually enough, so the number doubles before the interval is halved.
    const middle = Math.min(2 * tooFew + 1, Math.floor((tooFew + enough) / 2));
    const tried = carryOut(run, { nodes: [...nodes, ...spare.slice(0, middle)] });
    if (isWorse(tried, best)) tooFew = middle;
    else [best, enough] = [tried, middle];
  }
  // Only some zones may need a spare node.
  const used = [...best.placement.nodes.values()].filter(
    (node) => nodes.includes(node) || best.placement.podsOn(node).some((pod) => !pod.belongsToNode),
  );
  const trimmed = carryOut(run, { nodes: used });
  return isWorse(trimmed, best) ? best : trimmed;
}

function isWorse(a: Execution, b: Execution): boolean {
  return a.blocked.size > b.blocked.size || a.unfit.size > b.unfit.size;
}

/** Arranges the pods on `kept` and new nodes. A given number is divided evenly among the zones, if the pods then fit. */
function arrangeOnShape(run: Run, kept: readonly Node[], shape: Shape): Arrangement {
  const estimate = createEstimator(run, shape.nodeAt(0));
  // Pods with volumes and large pods have the fewest choices, so they choose first.
  const queue = moveToFront(
    displacedPods(run, kept).toSorted((a, b) => estimate([b]) - estimate([a])),
    ({ view }) => view.claims.length > 0,
  );
  if (shape.count === undefined) return arrangeOnFewest(run, kept, shape, queue);
  const even = arrange(run, [...kept, ...newNodes(shape, 0, shape.count)], queue);
  if (!wouldUse(run, even, newNodes(shape, shape.count, shape.zones))) return even;

  const fewest = arrangeOnFewest(run, kept, shape, queue);
  const { placement } = fewest;
  const spareCount = kept.length + shape.count - placement.nodes.size;
  if (spareCount < 0) return even;
  for (let spare = 0; spare < spareCount; spare++) {
    let index = spare % shape.zones;
    while (placement.nodes.has(nameOf(shape.nodeAt(index)))) index += shape.zones;
    placement.addNode(shape.nodeAt(index), runningOn(run.inventory, shape.nodeAt(index)));
  }
  // The spare nodes are still empty, which would overstate the harm of losing another one.
  const spread = arrange(run, [...placement.nodes.values()], queue);
  return spread.unfit.size <= fewest.unfit.size ? spread : fewest;
}

export function newNodes(shape: Shape, from: number, length: number): readonly Node[] {
  return Array.from({ length }, (_, i) => shape.nodeAt(from + i));
}

/** Finds the fewest new nodes beyond which another node would place no further pod. */
function arrangeOnFewest(
  run: Run,
  kept: readonly Node[],
  shape: Shape,
  queue: readonly PlanPod[],
): Arrangement {
  const estimate = createEstimator(run, shape.nodeAt(0));
  let tooFew = -1;
  let enough: { readonly count: number; readonly arrangement: Arrangement } | undefined;
  let count = Math.min(nodesMax, Math.ceil(estimate(queue.filter((pod) => estimate([pod]) <= 1))));
  for (let step = 1; enough?.count !== tooFew + 1; step *= 2) {
    const arrangement = arrange(run, [...kept, ...newNodes(shape, 0, count)], queue);
    if (count < nodesMax && wouldUse(run, arrangement, newNodes(shape, count, shape.zones))) tooFew = count;
    else enough = { count, arrangement };
    // Steps grow away from the estimate, and then the interval is halved.
    count =
      enough === undefined
        ? Math.min(nodesMax, count + Math.max(step, Math.ceil(estimate([...arrangement.unfit.keys()]))))
        : Math.max(enough.count - step, Math.ceil((tooFew + enough.count) / 2));
  }
  return withoutSurplus(run, enough.arrangement, newNodes(shape, 0, enough.count));
}

/** The search grows all zones alike, so pods that need one zone leave surplus nodes in the others. */
function withoutSurplus({ inventory }: Run, arrangement: Arrangement, nodes: readonly Node[]): Arrangement {
  const unfit = new Map(arrangement.unfit);
  const fullZones = new Set<string | undefined>();
  for (const node of nodes.toReversed()) {
    if (fullZones.has(zoneOf(node)) || !arrangement.placement.removeIfSurplus(node))
      fullZones.add(zoneOf(node));
    else for (const pod of inventory.podsOfNode(node)) unfit.delete(pod);
  }
  return { ...arrangement, unfit };
}

/** Returns a function that expresses the requests of pods in nodes. It only guides the order and the search. */
export function createEstimator(
  { inventory }: Pick<Run, 'inventory'>,
  node: Node,
): (pods: readonly PlanPod[]) => number {
  const total = (pods: readonly PlanPod[], resource: keyof CpuAndMemory): number =>
    pods.reduce((sum, { view }) => sum + view.shape.requests[resource], 0);
  const size = listedAmounts(node.status?.allocatable ?? {});
  const daemons = runningOn(inventory, node);
  const shareOf = (pods: readonly PlanPod[], resource: keyof CpuAndMemory): number =>
    total(pods, resource) / Math.max(1, size[resource] - total(daemons, resource));
  return (pods) =>
    Math.max(
      shareOf(pods, 'milliCpu'),
      shareOf(pods, 'memoryBytes'),
      pods.length / (size.others['pods'] || 1),
    );
}

function runningOn(inventory: Inventory, node: Node): readonly PlanPod[] {
  return inventory.podsOfNode(node).filter(({ view }) => view.nodeName !== undefined);
}

/** Reports whether more pods would fit with these additional nodes. */
function wouldUse({ inventory }: Run, { placement, unfit }: Arrangement, nodes: readonly Node[]): boolean {
  if (unfit.size === 0) return false;
  for (const node of nodes) placement.addNode(node, runningOn(inventory, node));
  const after = placement.trial(() => placement.schedule([...unfit.keys()]));
  for (const node of nodes) placement.removeNode(node);
  return [...unfit.keys()].some((pod) => !after.unfit.has(pod));
}
