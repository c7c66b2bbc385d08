/** Places the pods of an inventory on a set of nodes. It finds a final state, without the steps to it. */

import type { Node } from '../../src/api/types/node.ts';
import type { PolicySource, Profile } from '../../src/scheduler/framework.ts';
import { atMinorVersion, minorVersionOf } from '../../src/scheduler/policies/kubernetes-version.ts';
import { expecting } from '../../src/scheduler/policies/policy.ts';
import { typicalPodsOf } from '../../src/scheduler/policies/typical-pods.ts';
import { RandomStream } from '../scheduling/statistics/random-stream.ts';
import { groupByApplication, type Inventory, type PlanPod } from './inventory.ts';
import { nameOf } from './nodes.ts';
import { Placement, type Scheduled } from './placement.ts';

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

/** Calls `use` with a run, and then stops the policies that it has created. */
export function withRun<T>(
  { inventory, policy }: { readonly inventory: Inventory; readonly policy: PolicySource },
  seed: number,
  use: (run: Run) => T,
): T {
  const typicalPods = typicalPodsOf(inventory.pods.map(({ view }) => view.shape));
  const minor = minorVersionOf(inventory.nodes);
  const profiles: Profile[] = [];
  const createProfile = (): Profile => {
    const profile = policy.create();
    profiles.push(profile);
    return expecting(atMinorVersion(profile, minor), typicalPods);
  };
  try {
    return use({ inventory, seed, createProfile });
  } finally {
    for (const profile of profiles) profile.dispose?.();
  }
}

/** Returns the pods in a random order of applications, as if one were deployed after the other. */
export function shuffle(pods: readonly PlanPod[], seed: number): readonly PlanPod[] {
  const random = new RandomStream(`plan/${seed}`);
  return Array.from(groupByApplication(pods).values(), (group) => ({ group, rank: random.integer(2 ** 30) }))
    .toSorted((a, b) => a.rank - b.rank)
    .flatMap(({ group }) => group);
}

/** Returns the pods that are pending, or whose node is not among `nodes`, in the order of the seed. */
export function displacedPods(
  { inventory, seed }: Pick<Run, 'inventory' | 'seed'>,
  nodes: readonly Node[],
): readonly PlanPod[] {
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
  const placement = new Placement(run.createProfile(), run.seed, run.inventory);
  const byNode = Map.groupBy(pods, ({ view }) => view.nodeName);
  for (const node of nodes) placement.addNode(node, byNode.get(nameOf(node)) ?? []);
  return placement;
}

export function moveToFront<T>(items: readonly T[], isFirst: (item: T) => boolean): readonly T[] {
  return [...items.filter(isFirst), ...items.filter((item) => !isFirst(item))];
}
