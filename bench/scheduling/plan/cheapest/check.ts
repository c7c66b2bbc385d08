/** Decides whether a change qualifies, with the steps and the losses that every row of a plan runs. */

import { groupedBy } from '../../../../src/base/lists.ts';
import type { Run } from '../arrange.ts';
import type { Execution } from '../carry-out.ts';
import { findInterruptions } from '../interruptions.ts';
import type { Inventory } from '../inventory.ts';
import type { Obstacle } from '../plan-types.ts';
import { createLossCheck, domainsOf } from '../risk.ts';
import type { Kept } from './kept.ts';

/** What a search must achieve. */
export interface Goal {
  readonly inventory: Inventory;
  /** The loss to survive, as for `domainsOf`, or `none`. */
  readonly level: string;
  readonly kept: Kept;
  /** A change must qualify with each of them. */
  readonly seeds: readonly number[];
  /** How many obstacles of one kind an application may have at a time. */
  readonly tolerated: ReadonlyMap<`${Obstacle['kind']} ${string}`, number>;
  withRun<T>(seed: number, use: (run: Run) => T): T;
}

type Subject = Pick<Obstacle, 'kind' | 'application'>;

const keyOf = ({ kind, application }: Subject) => `${kind} ${application}` as const;

/** Returns the goal that also accepts each of these lists of obstacles. */
export function tolerating(goal: Goal, lists: readonly (readonly Subject[])[]): Goal {
  const tolerated = new Map(goal.tolerated);
  for (const [key, { length }] of lists.flatMap((list) => [...groupedBy(list, keyOf)]))
    tolerated.set(key, Math.max(length, tolerated.get(key) ?? 0));
  return { ...goal, tolerated };
}

/** Yields the obstacles in the steps, and then those in each loss, which is tried only on demand. */
export function* findObstacles(goal: Goal, run: Run, execution: Execution): Generator<readonly Obstacle[]> {
  const untolerated = (all: readonly Obstacle[]): readonly (readonly Obstacle[])[] => {
    const found = [...groupedBy(all, keyOf)].flatMap(([key, group]) =>
      group.length > (goal.tolerated.get(key) ?? 0) ? group : [],
    );
    return found.length === 0 ? [] : [found];
  };
  yield* untolerated(obstaclesInSteps(goal, execution));
  if (goal.level === 'none') return;
  const tryLoss = createLossCheck(run, execution);
  for (const [domain, nodes] of domainsOf(execution.placement.nodes.values(), goal.level)) {
    const { down, unfit } = tryLoss(domain, nodes);
    yield* untolerated([
      ...down
        .filter(({ isSingle }) => !isSingle)
        .map(({ application }): Obstacle => ({
          kind: 'down',
          application,
          domain,
          reason: 'no replica is left',
        })),
      ...unfit.map(({ node: _node, ...problem }): Obstacle => ({ kind: 'no-room', domain, ...problem })),
    ]);
  }
}

function obstaclesInSteps({ inventory }: Goal, execution: Execution): readonly Obstacle[] {
  const ofPods = (kind: Obstacle['kind'], pods: Execution['unfit']): readonly Obstacle[] =>
    [...pods]
      .filter(([pod]) => kind === 'blocked' || !pod.isPlaceholder)
      .map(([{ application, view }, reason]) => ({
        kind,
        application: application.name,
        pod: view.key,
        reason,
      }));
  const stopped = findInterruptions(inventory, execution)
    .flatMap(({ kind, names }) => (['daemon', 'static', 'no-owner'].includes(kind) ? names : []))
    .map((application): Obstacle => ({
      kind: 'stopped',
      application,
      reason: 'too few of its pods are left',
    }));
  return [...ofPods('blocked', execution.blocked), ...ofPods('pending', execution.unfit), ...stopped];
}
