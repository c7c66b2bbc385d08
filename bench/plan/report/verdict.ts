/** Answers the question of a plan's row in a few sentences. */

import { listOf } from '../../../src/base/text.ts';
import type { PlanRow, Shortfall } from '../plan-types.ts';
import { counted } from '../../scheduling/report/tables.ts';
import { withCheapestVerdict } from './cheapest-text.ts';
import { formatMetric } from './plan-table.ts';

const namesMax = 3;
const shortfallSentences: Readonly<Record<Shortfall['kind'], string>> = {
  rollout: 'It stalls the rollouts of',
  overload: 'Usage exceeds the',
  autoscaler: 'These autoscalers cannot reach their maximum:',
  overcommit: 'It overcommits the memory of',
};

export function verdictOf(row: PlanRow, present: PlanRow): string {
  const namesOf = (...kinds: PlanRow['interruptions'][number]['kind'][]): readonly string[] =>
    row.interruptions.filter(({ kind }) => kinds.includes(kind)).flatMap(({ names }) => names);
  const placed = new Set(row.steps.flatMap(({ pods }) => pods.map(({ pod }) => pod)));
  for (const { pod } of row.unfit) placed.delete(pod);
  return [
    withCheapestVerdict(row, answerOf(row, present)),
    ...(row.metrics.unfit!.min < row.unfit.length ? ['More pods fit in another order.'] : []),
    ...(row.metrics.blocked!.min < row.blocked.length ? ['Fewer pods are blocked in another order.'] : []),
    ...(row.steps.some(({ action }) => action === 'move' || action === 'swap')
      ? ['Pods must be directed to their nodes.']
      : []),
    ...sentence(
      'It makes room for the pending',
      present.unfit.map(({ pod }) => pod).filter((pod) => placed.has(pod)),
    ),
    ...sentence('It finishes only if a controller removes the finalizers of', namesOf('finalizer')),
    ...sentence('It stops', namesOf('daemon', 'static', 'no-owner')),
    ...sentence('It interrupts', namesOf('job', 'protected', 'delayed')),
    ...sentence(
      'It adds risk for',
      row.newRisks.map(({ harm, name }) => (harm === 'budgets' ? `budget ${name}` : name)),
    ),
    ...Object.entries(shortfallSentences).flatMap(([kind, start]) =>
      sentence(
        start,
        row.newShortfalls.flatMap((each) => (each.kind === kind ? each.name : [])),
      ),
    ),
  ].join(' ');
}

function sentence(start: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${start} ${listOf([...new Set(names)], namesMax)}.`];
}

function answerOf(row: PlanRow, present: PlanRow): string {
  const { kind, nodes, removedNodes, blocked, added } = row;
  if (kind === 'present') {
    const pods = nodes.reduce((sum, node) => sum + node.pods, 0);
    const used = nodes.filter((node) => node.pods > 0).length;
    return `${counted(pods, 'pod')} on ${used} of ${counted(nodes.length, 'node')}, not counting DaemonSet and static pods.`;
  }
  const stranded = row.unfit.filter(({ node }) => node !== null).length;
  const storing = [...new Set(row.dataAtRisk.map(({ node }) => node))];
  const obstacles = [
    ...(stranded > 0 ? [`${counted(stranded, 'running pod')} would have no room`] : []),
    ...(blocked.length > 0 ? [`${counted(blocked.length, 'pod')} cannot be evicted`] : []),
    ...(storing.length > 0 ? [`the data of volumes on ${listOf(storing, namesMax)} may be lost`] : []),
  ].join(' and ');
  const reservation = obstacles && `, but ${obstacles}`;
  if (kind === 'add' && added.length === 0) return 'It adds no pods.';
  if (kind === 'add')
    return added.every(({ fitting, replicas }) => fitting === replicas)
      ? `It fits${reservation}.`
      : 'It does not fit.';
  if (kind === 'drain') {
    const subject = removedNodes.length === 1 ? 'The node' : `The ${removedNodes.length} nodes`;
    if (obstacles) return `${subject} cannot go, because ${obstacles}.`;
    if (row.interruptions.some((each) => each.kind === 'daemon'))
      return `${subject} cannot go without harm to a DaemonSet.`;
  }
  if (stranded > 0) return `It does not fit, because ${obstacles}.`;
  const pending = new Set(present.unfit.map(({ pod }) => pod));
  const left = row.unfit.filter(({ pod }) => !pending.has(pod)).length;
  if (left > 0 && kind !== 'policy')
    return `It does not fit, because ${counted(left, 'pod')} would stay pending.`;
  if (blocked.length > 0) return `It fits, but its steps do not finish, because ${obstacles}.`;
  if (obstacles) return `It fits${reservation}.`;
  const rest =
    row.unfit.length > 0 && kind !== 'drain' ? ` It leaves ${counted(row.unfit.length, 'pod')} pending.` : '';
  return `${describeChange(row, present)}${costChange(row, present)}.${rest}`;
}

function describeChange(row: PlanRow, present: PlanRow): string {
  const [added, removed] = [row.addedNodes.length, row.removedNodes.length];
  if (row.kind === 'drain') return removed === 1 ? 'The node can go' : `The ${removed} nodes can go`;
  if (added > 0 && removed > 0) return `It replaces ${counted(removed, 'node')} with ${added}`;
  if (added > 0) return `It fits with ${counted(added, 'more node')}`;
  if (removed === 0 && ['add-nodes', 'combined'].includes(row.kind)) return 'It uses no more nodes';
  return `It uses ${formatMetric(row, 'nodes')} of the ${counted(present.nodes.length, 'node')}`;
}

function costChange({ metrics: { cost } }: PlanRow, { metrics: { cost: before } }: PlanRow): string {
  if (cost === undefined || !before?.max || cost.max === before.max) return '';
  const difference = Math.abs(cost.max - before.max);
  const [verb, bound] = cost.max < before.max ? ['saves', 'at least '] : ['adds', 'up to '];
  const percent = Math.round((100 * difference) / before.max);
  return `, which ${verb} ${cost.min < cost.max ? bound : ''}${difference.toFixed(2)} an hour (${percent}%)`;
}
