/** The row of a policy: what it gains by placing all pods again, reached with few moves. */

import type { Node } from '../../../src/api/types/node.ts';
import { arrange, moveToFront, shuffle, type Arrangement, type Run } from '../arrange.ts';
import { carryOut, directTo, type Execution } from '../carry-out.ts';
import { stoppedDaemons } from '../interruptions.ts';
import { groupByApplication, type PlanPod } from '../inventory.ts';
import { instanceTypeOf, isNotReady, nameOf, priceOf, zoneOf } from '../nodes.ts';
import { tolerating, type Goal } from './check.ts';
import { findKept, type Kept } from './kept.ts';
import { checkChange, findRoute } from './route.ts';
import { Tolerance } from './tolerance.ts';

/** How often a policy starts over, with the pods first that found their only nodes taken. */
const restartsMax = 2;

const isPending = ({ view }: PlanPod): boolean => view.nodeName === undefined;

export function applyPolicy(run: Run): Execution {
  const { inventory, seed } = run;
  const kept = findKept(run, inventory.nodes);
  const packed = repack(run, kept);
  const unfit = [...packed.unfit.keys()];
  // Do not count a pending pod that fits only by displacing a running one.
  const pending = (unfit.every(isPending) ? unfit : [...unfit, ...inventory.pods]).filter(isPending);
  const strict = {
    inventory,
    level: 'none',
    directsPods: true,
    kept,
    seeds: [seed],
    tolerance: Tolerance.none,
  };
  const base: Goal = { ...strict, withRun: (_, use) => use(run) };
  const today =
    inventory.templates.length === 0 ? [] : checkChange(base, { nodes: inventory.nodes }, 'all').obstacles;
  const goal = tolerating(base, [
    ...today.filter(([first]) => first!.kind === 'template'),
    Array.from(new Set(pending), ({ application }) => ({
      kind: 'pending',
      subject: { application: application.name },
      reason: 'it is pending',
    })),
  ]);
  const used = inventory.nodes.filter((node) =>
    packed.placement.podsOn(node).some((pod) => !pod.belongsToNode),
  );
  const withNeeded = (chosen: readonly Node[]): readonly Node[] => {
    const staying = [...new Set([...chosen, ...kept.nodes.keys()])];
    const needed = new Set(stoppedDaemons(inventory, staying).map(({ view }) => view.nodeName));
    return inventory.nodes.filter((node) => staying.includes(node) || needed.has(nameOf(node)));
  };
  let nodes = withNeeded(used);
  const fullest = withNeeded(withFullestNodes(goal, used));
  let route = findRoute(goal, fullest);
  if (route.obstacles.length > 0 && nodes.some((node) => !fullest.includes(node)))
    route = findRoute(goal, nodes);
  // The last nodes could be freed only by moving most pods, or their drains hang.
  for (let count = 1; route.obstacles.length > 0 && nodes.length < inventory.nodes.length; count *= 2) {
    const removed = inventory.nodes.filter((node) => !nodes.includes(node));
    const failed = new Set(route.obstacles.flat().map(({ pod }) => pod));
    const origins = new Set(inventory.pods.map(({ view }) => failed.has(view.key) && view.nodeName));
    nodes = [...nodes, ...moveToFront(removed, (node) => origins.has(nameOf(node))).slice(0, count)];
    route = findRoute(goal, nodes);
  }
  return route.obstacles.length === 0 ? carryOut(run, route.change) : directTo(run, packed);
}

/** Schedules all pods again, except those that must stay. */
function repack(run: Run, kept: Kept): Arrangement {
  const { nodes, pods } = run.inventory;
  const movable = pods.filter((pod) => !kept.pods.has(pod));
  let queue = moveToFront(shuffle(movable, run.seed), (pod) => !isPending(pod));
  let best = arrange(run, nodes, queue);
  let last = best;
  for (let restart = 0; restart < restartsMax && ![...last.unfit.keys()].every(isPending); restart++) {
    const starved = groupByApplication([...last.unfit.keys()].filter((pod) => !isPending(pod)));
    queue = moveToFront(queue, ({ application, view }) => starved.has(application) || view.claims.length > 0);
    last = arrange(run, nodes, queue);
    if (last.unfit.size < best.unfit.size) best = last;
  }
  return best;
}

/** Returns as many nodes of each type as `chosen` has, but those that must stay or now have the most pods. */
function withFullestNodes({ inventory, kept }: Goal, chosen: readonly Node[]): readonly Node[] {
  const byNode = Map.groupBy(inventory.pods, ({ view }) => view.nodeName);
  const podsOn = (node: Node): number => byNode.get(nameOf(node))?.length ?? 0;
  const typeOf = (node: Node): string => {
    const state = [isNotReady(node), node.spec.unschedulable, node.spec.taints];
    return JSON.stringify([
      state,
      zoneOf(node),
      instanceTypeOf(node),
      priceOf(node),
      node.status?.allocatable?.['cpu'],
    ]);
  };
  const places = Map.groupBy(chosen, typeOf);
  return inventory.nodes
    .toSorted((a, b) => Number(kept.nodes.has(b)) - Number(kept.nodes.has(a)) || podsOn(b) - podsOn(a))
    .filter((node) => places.get(typeOf(node))?.pop());
}
