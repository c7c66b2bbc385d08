/** Finds steps that lead to a given set of nodes. It directs pods only if plain drains do not reach the goal. */

import type { Node } from '../../../src/api/types/node.ts';
import { displacedPods } from '../arrange.ts';
import { carryOut, type Change } from '../carry-out.ts';
import { findObstacles, type Goal } from './check.ts';
import { Director } from './director.ts';
import { nameOfSubject, type Finding } from './tolerance.ts';

/** Each round also directs the applications that failed in the one before. The last directs all displaced pods. */
const roundsMax = 4;
/** Packing the displaced pods can leave the gap that a loss needs. With more pods than this, it is not worth the time. */
const packedPodsMax = 50;

export interface Route {
  readonly change: Change;
  /** The most pods that move with any seed. */
  readonly moves: number;
  /** The untolerated obstacles in each list of `findObstacles`. There are none if the change qualifies. */
  readonly obstacles: readonly (readonly Finding[])[];
}

/** Returns the attempt with the fewest obstacles. */
export function findRoute(goal: Goal, nodes: readonly Node[], extent: 'first' | 'all' = 'first'): Route {
  const seed = goal.seeds[0]!;
  const displaced = displacedPods({ inventory: goal.inventory, seed }, nodes).filter(
    (pod) => !pod.isPlaceholder,
  );
  const failed = new Set<string>();
  let last = checkChange(goal, { nodes }, extent);
  if (!goal.directsPods) return last;
  let best = last;
  for (let round = 1, count = 0; last.obstacles.length > 0 && count < displaced.length; round++) {
    const curable = last.obstacles.flat().filter(isCurable);
    // A restart undoes any directions.
    if (last.obstacles.flat().every(({ kind }) => kind === 'restart')) break;
    if (curable.length === 0 && displaced.length > packedPodsMax) break;
    for (const { subject } of curable) failed.add(nameOfSubject(subject));
    const some = displaced.filter(({ application }) => failed.has(application.name));
    const directed = some.length > count && round < roundsMax ? some : displaced;
    count = directed.length;
    const targets = goal.withRun(seed, (run) => new Director(goal, run, nodes).direct(directed));
    if (targets === undefined) break;
    last = checkChange(goal, { nodes, targets }, extent);
    if ((countOf(last, true) - countOf(best, true) || countOf(last, false) - countOf(best, false)) < 0)
      best = last;
  }
  return best;
}

/** Counts the obstacles that keep a pod from running, or the others. */
function countOf({ obstacles }: Route, isImmediate: boolean): number {
  return obstacles.flat().filter(({ kind }) => (kind === 'pending' || kind === 'blocked') === isImmediate)
    .length;
}

function isCurable({ kind, domain }: Finding): boolean {
  return kind === 'overload' ? domain === undefined : ['blocked', 'pending', 'down'].includes(kind);
}

/** With the extent `first`, it stops as soon as it has an obstacle other than an application that is down. */
export function checkChange(goal: Goal, change: Change, extent: 'first' | 'all'): Route {
  const obstacles: (readonly Finding[])[] = [];
  const isDone = (): boolean => extent === 'first' && obstacles.flat().some(({ kind }) => kind !== 'down');
  let moves = 0;
  for (const seed of goal.seeds) {
    goal.withRun(seed, (run) => {
      const execution = carryOut(run, change);
      moves = Math.max(moves, execution.stopped.size);
      for (const list of findObstacles(goal, run, execution)) {
        const found = goal.tolerance.excessOf(list);
        if (found.length > 0) obstacles.push(found.map((each) => ({ ...each, seed })));
        if (isDone()) break;
      }
    });
    if (isDone()) break;
  }
  return { change, moves, obstacles };
}
