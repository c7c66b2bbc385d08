/** Decides whether a change qualifies, with the steps and the losses that every row of a plan runs. */

import { groupedBy } from '../../../../src/base/lists.ts';
import type { Run } from '../arrange.ts';
import type { Execution } from '../carry-out.ts';
import { findInterruptions } from '../interruptions.ts';
import type { Inventory } from '../inventory.ts';
import { findOverloads } from '../load.ts';
import { nameOf } from '../nodes.ts';
import type { Obstacle } from '../plan-types.ts';
import { createLossCheck, domainsOf } from '../risk.ts';
import { findStalledRollouts, restartDeployments } from '../rollouts.ts';
import type { Kept } from './kept.ts';

/** What a search must achieve. */
export interface Goal {
  readonly inventory: Inventory;
  /** The loss to survive, as for `domainsOf`, or `none`. */
  readonly level: string;
  readonly kept: Kept;
  /** A change must qualify with each of them. */
  readonly seeds: readonly number[];
  /** The highest load of a node after the steps, in percent. Without it, only the steps are checked. */
  readonly utilizationMax?: number;
  readonly directsPods: boolean;
  /** The accepted `extentOf` obstacles, by `keyOf`. The key without a domain has the maximum over the domains. */
  readonly tolerated: ReadonlyMap<string, number>;
  /** The only domains in whose loss `no-room` is tolerated, so that no further loss fails. */
  readonly failingDomains?: ReadonlySet<string>;
  withRun<T>(seed: number, use: (run: Run) => T): T;
}

type Subject = Omit<Obstacle, 'reason'>;

function keyOf({ kind, application, domain }: Subject): string {
  if (kind === 'overload') return `${kind} ${application} in ${domain}`;
  // After a restart, chance decides which domain has a pod.
  if (kind === 'restart') return `${kind} ${application} ${domain === undefined ? 'at once' : 'in a loss'}`;
  return `${kind} ${application}`;
}

function extentOf(group: readonly Subject[]): number {
  return group.reduce((most, { percent = group.length }) => Math.max(most, percent), 0);
}

/** Returns the goal that also accepts each of these lists of obstacles. */
export function tolerating(goal: Goal, lists: readonly (readonly Subject[])[]): Goal {
  const tolerated = new Map(goal.tolerated);
  for (const [exact, group] of lists.flatMap((list) => [...groupedBy(list, keyOf)]))
    for (const key of [exact, `${group[0]!.kind} ${group[0]!.application}`])
      tolerated.set(key, Math.max(extentOf(group), tolerated.get(key) ?? 0));
  const failing = lists.flat().flatMap(({ kind, domain }) => (kind === 'no-room' ? domain! : []));
  return { ...goal, tolerated, failingDomains: new Set([...(goal.failingDomains ?? []), ...failing]) };
}

export function untolerated(goal: Goal, list: readonly Obstacle[]): readonly Obstacle[] {
  return [...groupedBy(list, keyOf)].flatMap(([key, group]) => {
    const isNewLoss = group[0]!.kind === 'no-room' && !goal.failingDomains?.has(group[0]!.domain!);
    return isNewLoss || extentOf(group) > (goal.tolerated.get(key) ?? 0) ? group : [];
  });
}

/** Yields the obstacles in the steps, in each loss and in rollouts, each tried only on demand. It changes the placement. */
export function* findObstacles(goal: Goal, run: Run, execution: Execution): Generator<readonly Obstacle[]> {
  const { placement } = execution;
  yield obstaclesInSteps(goal, execution);
  if (goal.utilizationMax === undefined) return;
  yield overloadsIn(goal, execution, goal.utilizationMax);
  const unplaced = new Set<string>();
  for (const list of obstaclesInLosses(goal, run, execution)) {
    for (const { kind, application } of list) if (kind === 'no-room') unplaced.add(application);
    yield list;
  }
  const stalled = findStalledRollouts(run, placement);
  // A workload that does not run now has no rollout to preserve.
  const idle = [...goal.inventory.replicas].filter(([, pods]) => pods.every(({ view }) => !view.nodeName));
  const isRunning = (name: string): boolean => idle.every(([application]) => application.name !== name);
  yield [...stalled]
    .filter(([application]) => isRunning(application))
    .map(([application, reason]) => ({ kind: 'rollout', application, reason }));
  if (!goal.inventory.pods.some(({ application }) => application.kind === 'Deployment')) return;

  // A restart undoes directed moves, so the cluster must also work as the scheduler then arranges it.
  yield [...restartDeployments(run, placement)]
    .filter(([application]) => isRunning(application) && !stalled.has(application))
    .map(([application, reason]) => ({ kind: 'restart', application, reason }));
  yield overloadsIn(goal, execution).map((each) => ({ ...each, kind: 'restart' }));
  for (const list of obstaclesInLosses(goal, run, execution))
    yield list
      .filter(({ kind, application }) => kind === 'no-room' && !unplaced.has(application))
      .map((each) => ({ ...each, kind: 'restart', reason: `after a loss, ${each.reason}` }));
}

function* obstaclesInLosses(goal: Goal, run: Run, execution: Execution): Generator<readonly Obstacle[]> {
  if (goal.level === 'none') return;
  let overloads: readonly Obstacle[] = [];
  const tryLoss = createLossCheck(run, execution, () => (overloads = overloadsIn(goal, execution)));
  for (const [domain, nodes] of domainsOf(execution.placement.nodes.values(), goal.level)) {
    const { down, unfit } = tryLoss(domain, nodes);
    yield [
      ...down
        .filter(({ isSingle }) => !isSingle)
        .map(({ application }): Obstacle => ({
          kind: 'down',
          application,
          domain,
          reason: 'no replica is left',
        })),
      ...unfit.map(({ node: _node, ...problem }): Obstacle => ({ kind: 'no-room', domain, ...problem })),
      ...overloads.map((each) => ({ ...each, domain, reason: `${each.reason} if ${domain} is lost` })),
    ];
  }
}

/** Without `percentMax`, returns only the loads that exceed both the node and what the dump has on it. */
function overloadsIn(
  { inventory }: Goal,
  { placement }: Execution,
  percentMax?: number,
): readonly Obstacle[] {
  const overloads = findOverloads(inventory, placement, percentMax ?? 100);
  return overloads
    .filter(({ isNew }) => isNew || percentMax !== undefined)
    .map(({ node, resource, percent, isNew }) => ({
      kind: 'overload',
      // A load that the dump already has is tolerated on its own node only.
      application: `${resource} usage${isNew ? '' : ` of ${nameOf(node)}`}`,
      percent,
      reason: `node ${nameOf(node)} reaches ${percent}%`,
    }));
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
