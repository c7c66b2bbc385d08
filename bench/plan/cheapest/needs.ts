/** Derives sums that the nodes of every qualifying cluster must reach. They can rule a cluster out, but never in. */

import type { Node } from '../../../src/api/types/node.ts';
import { sum } from '../../../src/base/lists.ts';
import { demandOf as usageOf } from '../../scheduling/usage/model.ts';
import type { Run } from '../arrange.ts';
import { groupByApplication, identityOf, nextViewOf, type PlanPod } from '../inventory.ts';
import { loadOf, loadResources } from '../load.ts';
import { isVirtual, nameOf, zoneOf } from '../nodes.ts';
import type { Placement } from '../placement.ts';
import type { Goal } from './check.ts';
import { amountOf, resourcesOf } from './director.ts';
import { placeEmpty, withoutPodRules } from './empty-fit.ts';

export interface Need {
  /** `room` is an amount of a resource, and `nodes` a number of nodes. A `hint` is room that is only likely needed. */
  readonly kind: 'room' | 'nodes' | 'hint';
  readonly resource?: string;
  /** What each node contributes. */
  readonly supply: ReadonlyMap<Node, number>;
  readonly demand: number;
  readonly demandAfterLoss: number;
}

/** Pods, with the only nodes on which they can run. */
interface Reach {
  readonly pods: readonly PlanPod[];
  readonly nodes: readonly Node[];
}

export function findNeeds(goal: Goal, run: Run, offered: readonly Node[]): readonly Need[] {
  const { inventory } = goal;
  const empty = placeEmpty(run, offered);
  const nodesOf = (pods: readonly PlanPod[]): readonly Node[] =>
    pods.flatMap(({ view }) => empty.nodes.get(view.nodeName ?? '') ?? []);
  const required = inventory.pods.filter((pod) => !pod.isPlaceholder);
  const reaches = Array.from(Map.groupBy(required, identityOf).values(), (pods) => ({
    pods,
    // A pod can stay on a node that would no longer accept it.
    nodes: [...new Set([...empty.feasibleNodes(withoutPodRules(nextViewOf(pods[0]!))), ...nodesOf(pods)])],
  }));
  // If some pods cannot leave their zones, the others compete with them there, so the zones should shrink alike.
  const zonal = (reaches.some(isZonal) ? reaches : []).flatMap(({ pods, nodes }) =>
    Array.from(
      Map.groupBy(pods, (pod) => nodesOf([pod]).map(zoneOf)[0]),
      ([zone, some]) => ({
        pods: some,
        nodes: nodes.filter((node) => zoneOf(node) === zone),
      }),
    ),
  );
  const oneEach = (nodes: readonly Node[]): Pick<Need, 'kind' | 'supply'> => ({
    kind: 'nodes',
    supply: new Map(nodes.map((node) => [node, 1])),
  });
  const daemons = offered.flatMap((node) => inventory.podsOfNode(node));
  const running = [...groupByApplication(daemons)].filter(
    ([{ kind }, pods]) => kind === 'DaemonSet' && pods.some(({ isHealthy }) => isHealthy),
  );
  return [
    ...needsForRoom(goal, empty, [{ pods: [], nodes: offered }, ...reaches]),
    ...needsForRoom(goal, empty, zonal).map((need): Need => ({ ...need, kind: 'hint', demandAfterLoss: 0 })),
    ...needsForLoad(goal, empty, required),
    ...reaches
      .filter((reach) => needsNodeEach(empty, reach))
      .map(({ pods, nodes }) => ({ ...oneEach(nodes), ...demandOf(goal, pods, 'pods') })),
    ...running.map(([, pods]) => ({ ...oneEach(nodesOf(pods)), demand: 1, demandAfterLoss: 0 })),
    ...inventory.templates
      .flat()
      .map((pod) => empty.feasibleNodes(withoutPodRules(pod.view)))
      .filter(
        (nodes) => nodes.some((node) => inventory.nodes.includes(node)) && nodes.length < offered.length,
      )
      .map((nodes) => ({ ...oneEach(nodes), demand: 1, demandAfterLoss: 0 })),
  ].filter(({ demand }) => demand > 0);
}

/** Each set of nodes needs room for all pods that can run nowhere else. */
function needsForRoom(goal: Goal, empty: Placement, reaches: readonly Reach[]): readonly Need[] {
  const present = Map.groupBy(goal.inventory.pods, ({ view }) => view.nodeName);
  const roomOn = (node: Node, resource: string): number => {
    const free =
      amountOf(empty.viewOf(node).allocatable, resource) - sum(requestsOf(empty.podsOn(node), resource));
    // An overcommitted node keeps its pods.
    return Math.max(free, sum(requestsOf(present.get(nameOf(node)) ?? [], resource)));
  };
  const distinct = [...Map.groupBy(reaches, ({ nodes }) => nodes.map(nameOf).toSorted().join()).values()];
  return distinct.flatMap(([first]) => {
    const nodes = new Set(first!.nodes);
    const confined = distinct.filter(([other]) => other!.nodes.every((node) => nodes.has(node)));
    const pods = confined.flat().flatMap((reach) => reach.pods);
    const resources = new Set(['pods', ...pods.flatMap(({ view }) => resourcesOf(view.shape.requests))]);
    return Array.from(resources, (resource): Need => ({
      kind: 'room',
      resource,
      supply: new Map(first!.nodes.map((node) => [node, roomOn(node, resource)])),
      ...demandOf(goal, pods, resource),
    }));
  });
}

/** The nodes must hold the usage and the requests within the highest utilization, and the usage after a loss. */
function needsForLoad(goal: Goal, empty: Placement, pods: readonly PlanPod[]): readonly Need[] {
  const { inventory, tolerance, utilizationMax = 100 } = goal;
  const nodes = [...empty.nodes.values()];
  if ((utilizationMax === 100 && !inventory.hasUsage) || nodes.some(isVirtual)) return [];
  return loadResources.flatMap(([resource, key]) => {
    const need = (percent: number, demand: number, demandAfterLoss: number): Need => {
      const share = Math.max(percent, tolerance.extentOf('overload', { resource })) / 100;
      const roomOn = (node: Node): number =>
        Math.max(share * empty.viewOf(node).allocatable[key], loadOf(inventory.presentPodsOn(node))[key]);
      const supply = new Map(nodes.map((node) => [node, roomOn(node)]));
      return { kind: 'room', resource, supply, demand, demandAfterLoss };
    };
    const used = demandOf(goal, pods, ({ usage, view }) => usageOf(usage, view.shape.requests)[key]);
    const load = Math.max(used.demand, demandOf(goal, pods, resource).demand);
    return [need(utilizationMax, load, 0), need(100, used.demand, used.demandAfterLoss)];
  });
}

function demandOf(
  { tolerance, level }: Goal,
  pods: readonly PlanPod[],
  resource: string | ((pod: PlanPod) => number),
): Omit<Need, 'kind' | 'supply'> {
  let [demand, demandAfterLoss] = [0, 0];
  for (const [{ name }, replicas] of groupByApplication(pods)) {
    const placed = (typeof resource === 'string' ? requestsOf(replicas, resource) : replicas.map(resource))
      .toSorted((a, b) => b - a)
      .slice(tolerance.extentOf('pending', { application: name }));
    demand += sum(placed);
    if (level !== 'none')
      demandAfterLoss += sum(placed.slice(tolerance.extentOf('no-room', { application: name })));
  }
  return { demand, demandAfterLoss };
}

function requestsOf(pods: readonly PlanPod[], resource: string): readonly number[] {
  return pods.map(({ view }) => (resource === 'pods' ? 1 : amountOf(view.shape.requests, resource)));
}

/** A volume can tie a pod to its zone. So can a spread during a drain, because cordoned nodes count as domains. */
function isZonal({ pods }: Reach): boolean {
  if (pods[0]!.view.claims.length > 0) return true;
  const { topologySpreadConstraints, affinity } = pods[0]!.view.shape;
  return [
    ...topologySpreadConstraints.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule'),
    ...(affinity.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
  ].some(({ topologyKey }) => topologyKey.endsWith('/zone'));
}

/** Reports whether the scheduler keeps two replicas off one node whatever their size, as for a host port. */
function needsNodeEach(empty: Placement, { pods, nodes: [node] }: Reach): boolean {
  const used = pods.flatMap(({ view }) => view.nodeName ?? []);
  if (node === undefined || pods.length < 2 || new Set(used).size < used.length) return false;
  const {
    shape: { gpu: _gpu, ...shape },
    ...view
  } = withoutPodRules(pods[1]!.view);
  const tiny = { ...view, shape: { ...shape, requests: { milliCpu: 0, memoryBytes: 0, others: {} } } };
  return empty.trial(() => empty.move(pods[0]!, nameOf(node)) && !empty.feasibleNodes(tiny).includes(node));
}
