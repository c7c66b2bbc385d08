/** Turns arrangements into the rows of a plan. A row holds only names, numbers and the scheduler's messages. */

import type { Node } from '../../src/api/types/node.ts';
import { sum } from '../../src/base/lists.ts';
import { wholeGpuMilli } from '../../src/scheduler/state/gpus.ts';
import type { NodeView } from '../../src/scheduler/state/node-view.ts';
import { describeAdded } from './addition.ts';
import type { Run } from './arrange.ts';
import type { Execution } from './carry-out.ts';
import { createNodeCheck } from './cheapest/doubts.ts';
import { findInterruptions } from './interruptions.ts';
import type { Inventory, PlanPod } from './inventory.ts';
import { findUnreplaced } from './lost-pods.ts';
import { costOf, isVirtual, nameOf, priceOf, zoneOf } from './nodes.ts';
import type { Placement } from './placement.ts';
import type { PlanMetric, PlanNode, PlanOptions, PlanRow, PodProblem, Shortfall } from './plan-types.ts';
import { findStorageDoubts } from './replicated-storage.ts';
import { assessLosses, highestCount } from './risk.ts';
import { findShortfalls } from './shortfalls.ts';
import { isSettled } from './vouches.ts';

/** The result of one alternative for one seed. */
export interface Outcome {
  readonly values: Readonly<Record<PlanMetric, number | undefined>>;
  readonly details: Omit<PlanRow, 'name' | 'kind' | 'metrics' | 'inherited' | 'newRisks' | 'newShortfalls'>;
  readonly shortfalls: readonly Shortfall[];
  readonly nodes: readonly Node[];
  /** The final node of each pod that is not where the dump has it. */
  readonly moves: ReadonlyMap<PlanPod, string | undefined>;
}

export type RiskOptions = Required<Pick<PlanOptions, 'nodeLosses' | 'failureDomains'>>;

/** The metrics that decide which seed is the worst, in the order of their weight. */
const severity: readonly PlanMetric[] = [
  'unfit',
  'blocked',
  'nodeLossReplicated',
  'nodeLossBudgets',
  'nodeLossUnfit',
  'zoneLossReplicated',
  'zoneLossBudgets',
  'zoneLossUnfit',
  'nodes',
];

export function measure(
  run: Run,
  execution: Execution,
  { nodeLosses, failureDomains }: RiskOptions,
): Outcome {
  const { inventory, seed } = run;
  const { placement, unfit, preempted, blocked, stopped, steps } = execution;
  const nodes = [...placement.nodes.values()];
  const added = describeAdded(inventory, execution);
  const interruptions = findInterruptions(inventory, execution);
  const details = {
    seed,
    nodes: nodes.map((node) => describeNode(node, placement)),
    addedNodes: steps.find(({ action }) => action === 'add')?.nodes ?? [],
    removedNodes: inventory.nodes.map(nameOf).filter((name) => !placement.nodes.has(name)),
    steps,
    unfit: [...unfit].filter(([pod]) => !pod.isPlaceholder).map(problemOf),
    blocked: Array.from(blocked, problemOf),
    preempted: Array.from(preempted, ({ view }) => view.key),
    leavingData: interruptions.find(({ kind }) => kind === 'local-data')?.names ?? [],
    interruptions,
    dataAtRisk: findDataAtRisk(inventory, placement),
    unreplaced: findUnreplaced(inventory),
    added,
    nodeLoss: assessLosses(run, execution, 'node', nodeLosses),
    zoneLoss: nodes.some((node) => zoneOf(node) !== undefined) ? assessLosses(run, execution, 'zone') : null,
    labelLosses: Object.fromEntries(
      failureDomains.map((label) => [label, assessLosses(run, execution, label)]),
    ),
  };
  const { nodeLoss, zoneLoss } = details;
  const cost = costOf(nodes);
  const more = added.flatMap((each) => each.more?.replicas ?? []);
  const knowsBudgets = inventory.dump.kinds.has('PodDisruptionBudget');
  const values = {
    nodes: nodes.length,
    ...allocationOf(nodes.filter((node) => !isVirtual(node)).map((node) => placement.viewOf(node))),
    cost: Number.isNaN(cost) ? undefined : cost,
    moved: [...stopped].filter((pod) => !unfit.has(pod)).length,
    unfit: details.unfit.length,
    blocked: details.blocked.length,
    moreReplicas: more.length === 0 ? undefined : Math.min(...more),
    nodeLossDown: highestCount(nodeLoss, 'Down'),
    nodeLossReplicated: highestCount(nodeLoss, 'Replicated'),
    nodeLossSingle: highestCount(nodeLoss, 'Single'),
    nodeLossBudgets: knowsBudgets ? highestCount(nodeLoss, 'Budgets') : undefined,
    nodeLossUnfit: highestCount(nodeLoss, 'Unfit'),
    zoneLossDown: highestCount(zoneLoss, 'Down'),
    zoneLossReplicated: highestCount(zoneLoss, 'Replicated'),
    zoneLossSingle: highestCount(zoneLoss, 'Single'),
    zoneLossBudgets: knowsBudgets ? highestCount(zoneLoss, 'Budgets') : undefined,
    zoneLossUnfit: highestCount(zoneLoss, 'Unfit'),
  };
  const moved = inventory.pods.filter((pod) => placement.nodeOf(pod) !== pod.view.nodeName);
  const moves = new Map(moved.map((pod) => [pod, placement.nodeOf(pod)]));
  return { values, details, nodes, moves, shortfalls: [...findShortfalls(run, placement)] };
}

export function worstOutcome(outcomes: readonly Outcome[]): Outcome {
  return outcomes.reduce((worst, outcome) => {
    const metric = severity.find((name) => outcome.values[name] !== worst.values[name]);
    return metric !== undefined && outcome.values[metric]! > worst.values[metric]! ? outcome : worst;
  });
}

export function rangesOf(outcomes: readonly Outcome[]): PlanRow['metrics'] {
  const ranges = (Object.keys(outcomes[0]!.values) as PlanMetric[]).flatMap((metric) => {
    const all = outcomes.flatMap(({ values }) => values[metric] ?? []);
    return all.length < outcomes.length
      ? []
      : [[metric, { min: Math.min(...all), max: Math.max(...all) }] as const];
  });
  return Object.fromEntries(ranges);
}

function findDataAtRisk(inventory: Inventory, placement: Placement): PlanRow['dataAtRisk'] {
  const removed = new Set(inventory.nodes.filter((node) => !placement.nodes.has(nameOf(node))));
  if (removed.size === 0) return [];
  const checkNode = createNodeCheck(inventory);
  const certain = [...removed].flatMap((node) => {
    const reason = checkNode(node);
    return reason === undefined ? [] : { node, reason };
  });
  const doubts = findStorageDoubts(inventory).filter(
    (doubt) => removed.has(doubt.node) && !isSettled(inventory.vouches, doubt),
  );
  return [...certain, ...doubts].map((each) => ({ ...each, node: nameOf(each.node) }));
}

function problemOf([{ view }, reason]: readonly [PlanPod, string]): PodProblem {
  return { pod: view.key, node: view.nodeName ?? null, reason };
}

function describeNode(node: Node, placement: Placement): PlanNode {
  const { cpu = 0, memory = 0 } = allocationOf([placement.viewOf(node)]);
  const pods = placement.podsOn(node).filter((pod) => !pod.belongsToNode).length;
  return { name: nameOf(node), zone: zoneOf(node) ?? null, price: priceOf(node) ?? null, pods, cpu, memory };
}

/** Returns percentages. That of a resource which the nodes lack is undefined. */
function allocationOf(nodes: readonly NodeView[]): Record<'cpu' | 'memory' | 'gpu', number | undefined> {
  const allocated = (resource: 'milliCpu' | 'memoryBytes'): number | undefined =>
    percent(
      sum(nodes.map(({ requested }) => requested[resource])),
      sum(nodes.map(({ allocatable }) => allocatable[resource])),
    );
  const devices = nodes.flatMap(({ gpus }) => gpus.milliLeft.map((left) => 1 - left / wholeGpuMilli));
  return {
    cpu: allocated('milliCpu'),
    memory: allocated('memoryBytes'),
    gpu: percent(sum(devices), devices.length),
  };
}

function percent(part: number, whole: number): number | undefined {
  return whole === 0 ? undefined : Math.round((10_000 * part) / whole) / 100;
}
