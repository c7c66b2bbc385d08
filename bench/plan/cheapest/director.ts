/** Chooses nodes for the pods that a plain drain places badly. Sizes only order the attempts: the scheduler accepts them. */

import type { Node } from '../../../src/api/types/node.ts';
import { sum } from '../../../src/base/lists.ts';
import { amountNamed, type Amounts } from '../../../src/scheduler/state/amounts.ts';
import { moveToFront, placeRunning, type Run } from '../arrange.ts';
import { identityOf, nextViewOf, type PlanPod } from '../inventory.ts';
import { findOverloads } from '../load.ts';
import { isVirtual, nameOf, zoneOf } from '../nodes.ts';
import type { Placement } from '../placement.ts';
import { canBeDown, domainsOf } from '../risk.ts';
import type { Goal } from './check.ts';

/** The nodes on which room is sought for one pod. */
const clearedNodesMax = 6;
/** How often one director seeks room, and the longest chain in which each pod displaces the next. */
const clearingsMax = 30;
const chainLengthMax = 2;

export function resourcesOf({ others }: Amounts): readonly string[] {
  return ['cpu', 'memory', ...Object.keys(others)];
}

export function amountOf({ milliCpu, memoryBytes, others }: Amounts, resource: string): number {
  if (resource === 'cpu') return milliCpu;
  return resource === 'memory' ? memoryBytes : amountNamed(others, resource);
}

export class Director {
  readonly #goal: Goal;
  readonly #placement: Placement;
  readonly #nodes: ReadonlySet<Node>;
  /** The failure domain of each remaining node that has one. */
  readonly #domains = new Map<Node | undefined, string>();
  readonly #capacity = new Map<string, number>();
  #clearings = 0;

  /** `nodes` are those after the change. */
  constructor(goal: Goal, run: Run, nodes: readonly Node[]) {
    const { inventory, level } = goal;
    const all = [...new Set([...inventory.nodes, ...nodes])];
    this.#goal = goal;
    this.#nodes = new Set(nodes.filter((node) => !isVirtual(node)));
    this.#placement = placeRunning(run, all, [
      ...all.flatMap((node) => inventory.podsOfNode(node)),
      ...inventory.pods,
    ]);
    for (const node of all) if (!this.#nodes.has(node)) this.#placement.cordon(node);
    for (const [domain, members] of domainsOf(nodes, level))
      for (const node of members) this.#domains.set(node, domain);
    for (const { allocatable } of Array.from(this.#nodes, (node) => this.#placement.viewOf(node)))
      for (const resource of resourcesOf(allocatable))
        this.#capacity.set(resource, (this.#capacity.get(resource) ?? 0) + amountOf(allocatable, resource));
  }

  /** Returns the targets of these pods and of those that make room for them, or undefined if a running one has none. */
  direct(pods: Iterable<PlanPod>): ReadonlyMap<PlanPod, string> | undefined {
    const queue = moveToFront(this.#largestFirst([...pods]), ({ view }) => view.claims.length > 0);
    for (const pod of queue)
      if (!this.#place(pod, chainLengthMax) && pod.view.nodeName !== undefined) return undefined;
    const moved = [...queue, ...this.#goal.inventory.pods].filter(
      (pod) => this.#placement.nodeOf(pod) !== pod.view.nodeName,
    );
    return new Map(moved.map((pod) => [pod, this.#placement.nodeOf(pod)!]));
  }

  #place(pod: PlanPod, chainLength: number): boolean {
    return this.#placement.trial(() => {
      this.#placement.evict(pod);
      const ranked = this.#rank(pod, this.#placement.feasibleNodes(nextViewOf(pod)));
      // Keep a replica in another zone, unless only the cost counts.
      const zones = new Set(this.#nodesOfPeers(pod).map((node) => node && zoneOf(node)));
      const isSpread = (node: Node): boolean =>
        this.#goal.level === 'none' || zones.size > 1 || !zones.has(zoneOf(node));
      if (moveToFront(ranked, isSpread).some((node) => this.#move(pod, node))) return true;
      return chainLength > 0 && this.#clearings++ < clearingsMax && this.#makeRoom(pod, chainLength);
    }, Boolean);
  }

  /** Places a pod where it displaces the fewest others, and places those. */
  #makeRoom(pod: PlanPod, chainLength: number): boolean {
    const placement = this.#placement;
    const options = this.#rank(pod, placement.resolvableNodes(nextViewOf(pod)))
      .slice(-clearedNodesMax)
      .flatMap((node) => {
        const others = this.#largestFirst(placement.podsOn(node)).filter(
          (other) =>
            !other.belongsToNode && !this.#goal.kept.pods.has(other) && identityOf(other) !== identityOf(pod),
        );
        // Large pods make room in few moves, and small ones find another node more easily.
        return [others, others.toReversed()].flatMap((order) =>
          placement.trial(() =>
            this.#displace(pod, node, order)
              ? { node, victims: order.filter((other) => !this.#move(other, node)) }
              : [],
          ),
        );
      })
      .toSorted((a, b) => a.victims.length - b.victims.length);
    for (let length = 0; length < chainLength; length++)
      for (const { node, victims } of options) {
        const attempt = (): boolean =>
          this.#displace(pod, node, victims) &&
          this.#largestFirst(victims).every((each) => this.#place(each, length));
        if (placement.trial(attempt, Boolean)) return true;
      }
    return false;
  }

  #displace(pod: PlanPod, node: Node, victims: readonly PlanPod[]): boolean {
    for (const victim of victims) this.#placement.evict(victim);
    return this.#move(pod, node);
  }

  #move(pod: PlanPod, node: Node): boolean {
    const { inventory, utilizationMax } = this.#goal;
    const isOverloaded = (): boolean =>
      utilizationMax !== undefined &&
      findOverloads(inventory, this.#placement, utilizationMax, [node]).some(({ isNew }) => isNew);
    return this.#placement.trial(() => this.#placement.move(pod, nameOf(node)) && !isOverloaded(), Boolean);
  }

  /** Sorts nodes by their room, without those on which the pod would join all other replicas in one domain. */
  #rank(pod: PlanPod, nodes: readonly Node[]): readonly Node[] {
    const { inventory, tolerance } = this.#goal;
    const taken = new Set(this.#nodesOfPeers(pod).map((node) => this.#domains.get(node)));
    const mustStayUp =
      canBeDown(inventory, pod) && tolerance.extentOf('down', { application: pod.application.name }) === 0;
    const [avoided] = mustStayUp && taken.size === 1 ? taken : [];
    return nodes
      .filter(
        (node) => this.#nodes.has(node) && (avoided === undefined || this.#domains.get(node) !== avoided),
      )
      .map((node) => {
        const { allocatable, requested } = this.#placement.viewOf(node);
        return { node, room: this.#sizeOf(allocatable) - this.#sizeOf(requested) };
      })
      .toSorted((a, b) => a.room - b.room)
      .map(({ node }) => node);
  }

  #nodesOfPeers(pod: PlanPod): readonly (Node | undefined)[] {
    const replicas = this.#goal.inventory.replicas.get(pod.application)!;
    return replicas
      .filter((each) => each !== pod && !each.isFailing)
      .map((each) => this.#placement.nodes.get(this.#placement.nodeOf(each) ?? ''));
  }

  #largestFirst(pods: readonly PlanPod[]): readonly PlanPod[] {
    return pods.toSorted((a, b) => this.#sizeOf(b.view.shape.requests) - this.#sizeOf(a.view.shape.requests));
  }

  #sizeOf(amounts: Amounts): number {
    return sum(resourcesOf(amounts).map((name) => amountOf(amounts, name) / (this.#capacity.get(name) || 1)));
  }
}
