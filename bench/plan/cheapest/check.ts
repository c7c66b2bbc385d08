/**
 * Decides whether a change qualifies, with the steps and the losses that every row of a plan runs.
 *
 * Invariants:
 * - A change qualifies if, with every seed, the tolerance accepts every list of `findObstacles`.
 * - The findings do not depend on the tolerance, so those of two clusters can be compared.
 * - Every check but the restart leaves the placement as the steps left it, so the restart comes last.
 */

import type { Run } from '../arrange.ts';
import type { Execution } from '../carry-out.ts';
import { findInterruptions } from '../interruptions.ts';
import type { Inventory, PlanPod } from '../inventory.ts';
import { findOverloads } from '../load.ts';
import { nameOf } from '../nodes.ts';
import { createLossCheck, domainsOf } from '../risk.ts';
import { findStalledRollouts, restartDeployments } from '../rollouts.ts';
import type { Kept } from './kept.ts';
import { createEmptyFit } from './empty-fit.ts';
import type { Finding, Tolerance } from './tolerance.ts';

/** What a search must achieve. */
export interface Goal {
  readonly inventory: Inventory;
  /** The loss to survive, as for `domainsOf`, or `none`. */
  readonly level: string;
  readonly kept: Kept;
  /** A change must qualify with each of them. */
  readonly seeds: readonly number[];
  /** The highest load of a node after the steps, in percent. Without it, losses and rollouts are not checked. */
  readonly utilizationMax?: number;
  /** Whether the steps may direct pods to nodes, or only drain. */
  readonly directsPods: boolean;
  readonly tolerance: Tolerance;
  /** Calls `use` with a fresh run, which is valid only during the call. */
  withRun<T>(seed: number, use: (run: Run) => T): T;
}

/** The findings of one situation: the steps, one loss, the rollouts or the restart. */
type Findings = readonly Finding[];

/** Returns the goal that also accepts each of these lists. */
export function tolerating(goal: Goal, lists: readonly Findings[]): Goal {
  return { ...goal, tolerance: goal.tolerance.including(lists) };
}

/** Tries each situation only when its list is requested. It changes the placement. */
export function* findObstacles(goal: Goal, run: Run, execution: Execution): Generator<Findings> {
  const { inventory, utilizationMax } = goal;
  const { placement } = execution;
  yield obstaclesInSteps(inventory, execution);
  yield* obstaclesOfTemplates(run, execution);
  if (utilizationMax === undefined) return;
  yield overloadsIn(goal, execution, utilizationMax);
  const unplaced = new Set<string>();
  for (const list of obstaclesInLosses(goal, run, execution)) {
    for (const application of applicationsWithoutRoom(list)) unplaced.add(application);
    yield list;
  }
  const stalled = findStalledRollouts(run, placement);
  // A workload that does not run now has no rollout to preserve.
  const idle = [...inventory.replicas].filter(([, pods]) => pods.every(({ view }) => !view.nodeName));
  const ofRunning = (kind: Finding['kind'], stalls: Iterable<readonly [string, string]>): Findings =>
    [...stalls]
      .filter(([name]) => idle.every(([application]) => application.name !== name))
      .map(([application, reason]) => ({ kind, subject: { application }, reason }));
  yield ofRunning('rollout', stalled);
  if (!inventory.pods.some(({ application }) => application.kind === 'Deployment')) return;

  // A restart undoes directed moves, so the cluster must also work as the scheduler then arranges it.
  yield ofRunning(
    'restart',
    [...restartDeployments(run, placement)].filter(([application]) => !stalled.has(application)),
  );
  yield overloadsIn(goal, execution).map((each) => ({ ...each, kind: 'restart' }));
  for (const list of obstaclesInLosses(goal, run, execution))
    yield list
      .filter((each) => applicationsWithoutRoom([each]).some((application) => !unplaced.has(application)))
      .map((each) => ({ ...each, kind: 'restart', reason: `after a loss, ${each.reason}` }));
}

function applicationsWithoutRoom(list: Findings): readonly string[] {
  return list.flatMap(({ kind, subject }) =>
    kind === 'no-room' && 'application' in subject ? subject.application : [],
  );
}

function obstaclesInSteps(inventory: Inventory, execution: Execution): Findings {
  const stopped = findInterruptions(inventory, execution)
    .flatMap(({ kind, names }) => (['daemon', 'static', 'no-owner'].includes(kind) ? names : []))
    .map((application): Finding => ({
      kind: 'stopped',
      subject: { application },
      reason: 'too few of its pods are left',
    }));
  return [...ofPods('blocked', execution.blocked), ...ofPods('pending', execution.unfit), ...stopped];
}

function ofPods(kind: Finding['kind'], pods: ReadonlyMap<PlanPod, string>): Findings {
  return [...pods]
    .filter(([pod]) => kind === 'blocked' || !pod.isPlaceholder)
    .map(([{ application, view }, reason]) => ({
      kind,
      subject: { application: application.name },
      pod: view.key,
      reason,
    }));
}

/**
 * Tries each template on its own. A pod that has no room counts once, and twice if no node could ever hold it. A
 * template that only waits for room today must therefore keep a node.
 */
function* obstaclesOfTemplates(run: Run, { placement }: Execution): Generator<Findings> {
  const nodesFor = createEmptyFit(run, [...placement.nodes.values()]);
  for (const pods of run.inventory.templates) {
    const { unfit } = placement.trial(() => placement.schedule(pods));
    const subject = { application: pods[0]!.application.name };
    const homeless = pods.filter((pod) => unfit.has(pod));
    const hopeless = homeless.filter((pod) => nodesFor(pod).length === 0);
    yield [...homeless, ...hopeless].map((pod) => ({ kind: 'template', subject, reason: unfit.get(pod)! }));
  }
}

function* obstaclesInLosses(goal: Goal, run: Run, execution: Execution): Generator<Findings> {
  if (goal.level === 'none') return;
  const tryLoss = createLossCheck(run, execution, () => overloadsIn(goal, execution));
  for (const [domain, nodes] of domainsOf(execution.placement.nodes.values(), goal.level)) {
    const [{ down, unfit }, overloads] = tryLoss(domain, nodes);
    yield [
      ...down
        .filter(({ isSingle }) => !isSingle)
        .map(({ application }): Finding => ({
          kind: 'down',
          subject: { application },
          domain,
          reason: 'no replica is left',
        })),
      ...unfit.map(({ application, pod, reason }): Finding => ({
        kind: 'no-room',
        subject: { application },
        domain,
        pod,
        reason,
      })),
      ...overloads.map((each) => ({ ...each, domain, reason: `${each.reason} if ${domain} is lost` })),
    ];
  }
}

/** Without `percentMax`, returns only the loads that exceed both the node and what the dump has on it. */
function overloadsIn({ inventory }: Goal, { placement }: Execution, percentMax?: number): Findings {
  return findOverloads(inventory, placement, percentMax ?? 100)
    .filter(({ isNew }) => isNew || percentMax !== undefined)
    .map(({ node, resource, percent, isNew }) => ({
      kind: 'overload',
      subject: isNew ? { resource } : { resource, node: nameOf(node) },
      percent,
      reason: `node ${nameOf(node)} reaches ${percent}%`,
    }));
}
