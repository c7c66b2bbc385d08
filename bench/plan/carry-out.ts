/** Carries out a change in the steps that an operator would take with kubectl. */

import type { Node } from '../../src/api/types/node.ts';
import type { DisruptionStatus, PodDisruptionBudget } from '../../src/api/types/policy.ts';
import { keyOf } from '../../src/client/informer.ts';
import { moveToFront, placeRunning, shuffle, type Arrangement, type Run } from './arrange.ts';
import { createStatusReader, isHealthyIn, whyNotCreated, withHealth } from './health.ts';
import { identityOf, type PlanPod } from './inventory.ts';
import { nameOf } from './nodes.ts';
import type { Placement } from './placement.ts';
import type { PlanStep } from './plan-types.ts';

/** Bounds the length of a chain of moves in which each makes room for the next. */
const moveRoundsMax = 10;

export interface Change {
  /** The nodes afterwards: some of the inventory's, and new ones. */
  readonly nodes: readonly Node[];
  /** The inventory's other nodes, in the order of their drains. Defaults to the order of the dump. */
  readonly removed?: readonly Node[];
  /** The pods to direct to certain nodes before the drains, in order. */
  readonly targets?: ReadonlyMap<PlanPod, string>;
}

export interface Execution extends Arrangement {
  /** They end with the first one that does not finish. */
  readonly steps: readonly PlanStep[];
  /** The pods that keep a step from finishing, with the reason. In the placement, they have moved anyway. */
  readonly blocked: ReadonlyMap<PlanPod, string>;
  /** The pods that lost their node at some time. */
  readonly stopped: ReadonlySet<PlanPod>;
  /** Those of them that have no lasting replacement until the drained nodes are deleted. */
  readonly delayed: ReadonlySet<PlanPod>;
}

export function carryOut(run: Run, change: Change): Execution {
  return new Executor(run, change).execute();
}

/** Changes to the nodes of `goal`. It directs the pods only if plain drains leave more of them without room. */
export function reach(run: Run, goal: Arrangement): Execution {
  const plain = carryOut(run, { nodes: [...goal.placement.nodes.values()] });
  if (plain.unfit.size <= goal.unfit.size) return plain;
  const directed = directTo(run, goal);
  return directed.unfit.size < plain.unfit.size ? directed : plain;
}

/** Changes to the nodes of `goal`, and directs each pod to its node there. */
export function directTo(run: Run, { placement }: Arrangement): Execution {
  const changed = run.inventory.pods.filter((pod) => pod.view.nodeName !== placement.nodeOf(pod));
  const targets = new Map<PlanPod, string>();
  for (const replicas of Map.groupBy(changed, identityOf).values()) {
    // Equal replicas need not trade places.
    const arrivals = Map.groupBy(
      replicas.flatMap((pod) => placement.nodeOf(pod) ?? []),
      (name) => name,
    );
    const leaving = replicas.filter(({ view }) => arrivals.get(view.nodeName ?? '')?.pop() === undefined);
    const queue = moveToFront(leaving, ({ view }) => view.nodeName !== undefined);
    for (const [i, name] of [...arrivals.values()].flat().entries()) targets.set(queue[i]!, name);
  }
  return carryOut(run, { nodes: [...placement.nodes.values()], targets });
}

/** Returns the running pods that cannot be evicted even one at a time, with the reason. */
export function findUnevictable(run: Run, nodes: readonly Node[]): Map<PlanPod, string> {
  return new Executor(run, { nodes }).findUnevictable();
}

class Executor {
  readonly #run: Run;
  readonly #added: readonly Node[];
  readonly #removed: readonly Node[];
  readonly #targets: ReadonlyMap<PlanPod, string>;
  readonly #placement: Placement;
  readonly #readStatus: ReturnType<typeof createStatusReader>;
  readonly #steps: PlanStep[] = [];
  readonly #pending = new Map<PlanPod, string>();
  readonly #blocked = new Map<PlanPod, string>();
  readonly #preempted = new Set<PlanPod>();
  readonly #stopped = new Set<PlanPod>();
  /** The pods that the current step has affected, each with its node before the step. */
  readonly #origins = new Map<PlanPod, string | undefined>();
  /** The evictions and placements of the current step. */
  #order: { pod: string; to: string | null }[] = [];

  constructor(run: Run, { nodes, removed, targets = new Map() }: Change) {
    const { inventory, seed } = run;
    const [before, after] = [new Set(inventory.nodes), new Set(nodes)];
    this.#run = run;
    this.#added = nodes.filter((node) => !before.has(node));
    this.#removed = removed ?? inventory.nodes.filter((node) => !after.has(node));
    this.#targets = targets;
    const all = [...inventory.nodes, ...this.#added];
    const pods = [...all.flatMap((node) => inventory.podsOfNode(node)), ...inventory.pods];
    this.#placement = placeRunning(run, all, pods);
    this.#readStatus = createStatusReader(inventory, pods);
    const daemons = nodes.flatMap((node) => inventory.podsOfNode(node)).filter(isPending);
    const waiting = shuffle(inventory.pods.filter(isPending), seed);
    const queue = moveToFront(waiting, ({ application }) => !inventory.added.has(application.name));
    for (const pod of [...daemons, ...queue]) this.#pending.set(pod, 'it is pending');
  }

  execute(): Execution {
    const placement = this.#placement;
    this.#step('add', this.#added);
    // Like kubectl, cordon all nodes first, so that no pod moves twice.
    this.#step('cordon', this.#removed, () => {
      for (const node of this.#removed) placement.cordon(node);
    });
    this.#step('schedule', [], () => this.#schedule((pod) => !this.#targets.has(pod)));
    this.#direct();
    for (const node of this.#removed)
      this.#step('drain', [node], () => this.#evictAll(shuffle(this.#movablePodsOn(node), this.#run.seed)));
    if (this.#stopped.size > 0) this.#step('schedule', [], () => this.#schedule());
    // A pod that tolerates the cordon can return to a drained node.
    const left = this.#removed.flatMap((node) => this.#movablePodsOn(node));
    const waiting = this.#blocked.size > 0 ? [] : [...this.#pending.keys(), ...left];
    this.#step('delete', this.#removed, () => {
      for (const pod of [...left, ...this.#blocked.keys()]) this.#stop(pod);
      for (const node of this.#removed) {
        placement.removeNode(node);
        for (const pod of this.#run.inventory.podsOfNode(node)) this.#pending.delete(pod);
      }
      if (this.#removed.length + this.#blocked.size > 0) this.#schedule();
    });
    const started = [...this.#stopped, ...this.#run.inventory.pods.filter(isPending)];
    for (const [pod, reason] of placement.findMisplaced(started)) {
      placement.evict(pod);
      this.#pending.set(pod, reason);
    }
    return {
      placement,
      unfit: this.#pending,
      preempted: this.#preempted,
      steps: this.#steps,
      blocked: this.#blocked,
      stopped: this.#stopped,
      delayed: new Set(waiting.filter((pod) => this.#stopped.has(pod) && !this.#pending.has(pod))),
    };
  }

  findUnevictable(): Map<PlanPod, string> {
    this.#schedule();
    const reasons = new Map<PlanPod, string>();
    for (const pod of this.#run.inventory.pods) {
      const reason = isPending(pod) || this.#pending.has(pod) ? undefined : this.#createEvictor()(pod);
      if (reason !== undefined) reasons.set(pod, reason);
    }
    return reasons;
  }

  /** Runs a step, and records it unless it does nothing or an earlier one hangs. */
  #step(action: PlanStep['action'], nodes: readonly Node[], perform?: () => void): void {
    const isReached = this.#blocked.size === 0;
    this.#origins.clear();
    this.#order = [];
    perform?.();
    const pods = Array.from(this.#origins, ([pod, from]) => ({
      pod: pod.view.key,
      from: from ?? null,
      to: this.#placement.nodeOf(pod) ?? null,
    })).filter(({ from, to }) => from !== null || to !== null);
    if (isReached && nodes.length + pods.length > 0)
      this.#steps.push({
        action,
        nodes: nodes.map(nameOf),
        pods,
        ...(action === 'swap' && { order: this.#order }),
      });
  }

  /** Moves one pod at a time while that is possible, and then together those that need each other's room. */
  #direct(): void {
    let left = [...this.#targets.keys()];
    this.#step('move', [], () => {
      for (let round = 0, before = Infinity; round < moveRoundsMax && left.length < before; round++) {
        before = left.length;
        left = left.filter((pod) => !this.#tryMove(pod));
      }
    });
    this.#step('swap', [], () => {
      this.#evictAll(left);
      this.#schedule((pod) => this.#targets.has(pod));
    });
  }

  #tryMove(pod: PlanPod): boolean {
    const [from, to] = [this.#placement.nodeOf(pod), this.#targets.get(pod)!];
    if (from === to) return true;
    if (from !== undefined && this.#createEvictor()(pod) !== undefined) return false;
    if (this.#whyNotCreated(pod) !== undefined || !this.#placement.move(pod, to)) return false;
    this.#origins.set(pod, from);
    this.#pending.delete(pod);
    if (from !== undefined) this.#stopped.add(pod);
    return true;
  }

  /** Like `kubectl drain`, requests all evictions at once, and retries the rejected ones while anything changes. */
  #evictAll(pods: readonly PlanPod[]): void {
    const applications = new Set(pods.map(({ application }) => application));
    const budgets = new Set(pods.flatMap((pod) => pod.budgets));
    const rejected = new Map(pods.map((pod) => [pod, '']));
    for (let hasChanged = true; hasChanged && rejected.size > 0;) {
      const before = rejected.size;
      const evict = this.#createEvictor();
      for (const pod of rejected.keys()) {
        const reason = this.#pending.has(pod) ? undefined : evict(pod);
        if (reason !== undefined) rejected.set(pod, reason);
        else {
          rejected.delete(pod);
          this.#stop(pod);
        }
      }
      const unplaced = this.#pending.size;
      // Other pending pods cannot unblock these evictions, and each retry searches all nodes.
      this.#schedule(
        (pod) => applications.has(pod.application) || pod.budgets.some((each) => budgets.has(each)),
      );
      hasChanged = rejected.size < before || this.#pending.size < unplaced;
    }
    for (const [pod, reason] of rejected) {
      const [cause, why] =
        [...this.#pending].find(([other]) => other.budgets.includes(pod.budgets[0]!)) ?? [];
      this.#blocked.set(pod, cause ? `${reason}, and ${cause.view.key} stays pending: ${why}` : reason);
    }
  }

  /** Returns a function that requests the eviction of a pod, and returns why kubectl fails or keeps waiting. */
  #createEvictor(): (pod: PlanPod) => string | undefined {
    const evict = this.#run.inventory.disruptions.createEvictor((budget) => this.#statusOf(budget));
    return (pod) => {
      if (pod.application.kind === 'Pod') return 'it has no controller, so nothing would create it again';
      const { status } = this.#placement.nodes.get(this.#placement.nodeOf(pod)!)!;
      if (status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'Unknown'))
        return 'its node is unreachable, so no kubelet confirms that it has stopped: delete the node instead';
      const reason = evict(withHealth(pod, isHealthyIn(this.#placement, pod)));
      return reason && pod.budgets.length > 1
        ? `${reason} They are ${pod.budgets.map(keyOf).join(', ')}`
        : reason;
    };
  }

  #statusOf(budget: PodDisruptionBudget): DisruptionStatus {
    const { status } = budget;
    // If the dump's pods do not explain why a budget allows nothing, no step can be known to change that.
    if (status?.disruptionsAllowed === 0 && status.expectedPods) {
      const { disruptionsAllowed } = this.#readStatus(budget, ({ isHealthy }) => isHealthy);
      if (disruptionsAllowed > 0) return status;
    }
    return this.#readStatus(budget, (pod) => isHealthyIn(this.#placement, pod));
  }

  #stop(pod: PlanPod): void {
    if (!this.#origins.has(pod)) this.#origins.set(pod, this.#placement.nodeOf(pod));
    this.#order.push({ pod: pod.view.key, to: null });
    this.#placement.evict(pod);
    this.#stopped.add(pod);
    this.#pending.set(pod, 'it was evicted');
  }

  /** Schedules the selected pending pods, each as soon as its controller has created it. */
  #schedule(isSelected: (pod: PlanPod) => boolean = () => true): void {
    const waiting = new Set([...this.#pending.keys()].filter(isSelected));
    for (;;) {
      const created = [...waiting].filter((pod) => this.#whyNotCreated(pod) === undefined);
      if (created.length === 0) break;
      const { unfit, preempted } = this.#placement.blindly(() =>
        this.#placement.schedule(created, this.#targets),
      );
      for (const pod of created) {
        if (!this.#origins.has(pod)) this.#origins.set(pod, undefined);
        waiting.delete(pod);
        this.#pending.delete(pod);
      }
      for (const [pod, reason] of unfit) this.#pending.set(pod, reason);
      for (const pod of preempted) {
        if (!this.#origins.has(pod)) this.#origins.set(pod, pod.view.nodeName);
        this.#preempted.add(pod);
        this.#stopped.add(pod);
        this.#order.push({ pod: pod.view.key, to: null });
      }
      for (const pod of new Set([...created, ...preempted]))
        if (!unfit.has(pod)) this.#order.push({ pod: pod.view.key, to: this.#placement.nodeOf(pod)! });
    }
    for (const pod of waiting) this.#pending.set(pod, this.#whyNotCreated(pod)!);
  }

  #whyNotCreated(pod: PlanPod): string | undefined {
    return isPending(pod) ? undefined : whyNotCreated(this.#run.inventory, this.#placement, pod);
  }

  #movablePodsOn(node: Node): readonly PlanPod[] {
    return this.#placement.podsOn(node).filter((pod) => !pod.belongsToNode);
  }
}

function isPending({ view }: PlanPod): boolean {
  return view.nodeName === undefined;
}
