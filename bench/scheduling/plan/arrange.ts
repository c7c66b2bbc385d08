/** Places the pods of an inventory on a set of nodes. It finds a final state, without the steps to it. */

import type { Node } from '../../../src/api/types/node.ts';
import { groupedBy } from '../../../src/base/lists.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import { groupByApplication, type Inventory, type PlanPod } from './inventory.ts';
import { isControlPlane, nameOf } from './nodes.ts';
import { Placement, type Scheduled } from './placement.ts';

/** How often a policy starts over, with the pods first that found their only nodes taken. */
const restartsMax = 2;

/** The inputs of one alternative for one seed. */
export interface Run {
  readonly inventory: Inventory;
  readonly seed: number;
  /** Returns the policy with fresh state. */
  createProfile(): Profile;
}

export interface Arrangement extends Scheduled {
  readonly placement: Placement;
}

/** Returns the pods in a random order of applications, as if one were deployed after the other. */
export function shuffle(pods: readonly PlanPod[], seed: number): readonly PlanPod[] {
  const random = new RandomStream(`plan/${seed}`);
  return Array.from(groupByApplication(pods).values(), (group) => ({ group, rank: random.integer(2 ** 30) }))
    .toSorted((a, b) => a.rank - b.rank)
    .flatMap(({ group }) => group);
}

/** Returns the pods that are pending, or whose node is not among `nodes`, in the order of the seed. */
export function displacedPods({ inventory, seed }: Run, nodes: readonly Node[]): readonly PlanPod[] {
  const names = new Set<string | undefined>(nodes.map(nameOf));
  return shuffle(
    inventory.pods.filter(({ view }) => !names.has(view.nodeName)),
    seed,
  );
}

/** Schedules the pods of `queue` on `nodes`. All other pods stay where they are. */
export function arrange(run: Run, nodes: readonly Node[], queue = displacedPods(run, nodes)): Arrangement {
  const { inventory } = run;
  const queued = new Set(queue);
  const others = [
    ...nodes.flatMap((node) => inventory.podsOfNode(node)),
    ...inventory.pods.filter((pod) => !queued.has(pod)),
  ];
  const placement = placeRunning(run, nodes, others);
  const pending = others.filter(({ view }) => view.nodeName === undefined);
  return { placement, ...placement.schedule([...pending, ...queue]) };
}

/** Returns a placement of `nodes`, with those of `pods` that run on them now. */
export function placeRunning(run: Run, nodes: readonly Node[], pods: readonly PlanPod[]): Placement {
  const placement = new Placement(run.createProfile(), run.seed, run.inventory.objects);
  const byNode = groupedBy(pods, ({ view }) => view.nodeName);
  for (const node of nodes) placement.addNode(node, byNode.get(nameOf(node)) ?? []);
  return placement;
}

/** Schedules all pods again, and removes the workers that are left with only their own pods. */
export function repack(run: Run): Arrangement {
  const { nodes, pods } = run.inventory;
  const isPending = ({ view }: PlanPod): boolean => view.nodeName === undefined;
  let queue = moveToFront(shuffle(pods, run.seed), (pod) => !isPending(pod));
  let best = arrange(run, nodes, queue);
  let last = best;
  for (let restart = 0; restart < restartsMax && ![...last.unfit.keys()].every(isPending); restart++) {
    const starved = groupByApplication([...last.unfit.keys()].filter((pod) => !isPending(pod)));
    queue = moveToFront(queue, ({ application, view }) => starved.has(application) || view.claims.length > 0);
    last = arrange(run, nodes, queue);
    if (last.unfit.size < best.unfit.size) best = last;
  }
  const unfit = new Map(best.unfit);
  for (const node of nodes) {
    if (isControlPlane(node) || best.placement.podsOn(node).some((pod) => !pod.belongsToNode)) continue;
    best.placement.removeNode(node);
    for (const pod of run.inventory.podsOfNode(node)) unfit.delete(pod);
  }
  return { ...best, unfit };
}

export function moveToFront(
  pods: readonly PlanPod[],
  isFirst: (pod: PlanPod) => boolean,
): readonly PlanPod[] {
  return [...pods.filter(isFirst), ...pods.filter((pod) => !isFirst(pod))];
}
