import { matchesLabelSelector } from '../../api/meta/selector.ts';
import { fnv1a64 } from '../../base/hash.ts';
import type { ClusterObjects, DisruptionBudget } from '../state/cluster-objects.ts';
import { fields, integer, type Decoder } from '../config/decoders.ts';
import type { Nomination, Plugin, Trial } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import type { PodIndex, NodeSnapshot } from '../state/node-snapshot.ts';

export interface DefaultPreemptionArgs {
  /**
   * Minimum number of candidate nodes to find, as a percentage of all nodes and as a count. The larger
   * applies.
   */
  readonly minCandidateNodesPercentage?: number;
  readonly minCandidateNodesAbsolute?: number;
}

export const defaultPreemptionArgs: Decoder<DefaultPreemptionArgs> = fields({
  minCandidateNodesPercentage: integer(0, 100),
  minCandidateNodesAbsolute: integer(0, Number.MAX_SAFE_INTEGER),
});

/** A node on which preemption would succeed, and its victims. */
interface Candidate {
  readonly node: string;
  /** The victims, most important first. */
  readonly victims: readonly PodView[];
  /** The cost of preempting here. Costs are compared lexicographically, and the lowest wins. */
  readonly cost: readonly number[];
}

/**
 * Cached results for one pod shape, by node slot. An undefined candidate means that preemption cannot help.
 */
type CandidateCache = (
  | { readonly generation: number; readonly candidate: Candidate | undefined }
  | undefined
)[];

/** Counts the placed pods by priority. */
class PriorityCounts implements PodIndex {
  readonly readsOnlyPods = true;
  readonly #counts = new Map<number, number>();
  /** The lowest priority of any placed pod, or Infinity if there are no pods. */
  lowest = Infinity;

  podMoved({ shape: { priority } }: PodView, _node: NodeView, by: 1 | -1): void {
    const count = (this.#counts.get(priority) ?? 0) + by;
    if (count > 0) this.#counts.set(priority, count);
    else this.#counts.delete(priority);
    if (by === 1) this.lowest = Math.min(this.lowest, priority);
    else if (count === 0 && priority === this.lowest) this.lowest = Math.min(...this.#counts.keys());
  }
}

const createPriorityCounts = (): PriorityCounts => new PriorityCounts();

const pluginName = 'DefaultPreemption';

/** Reports whether these PostFilter plugins may find victims for the pod. Only this plugin is predictable. */
export function mayPreempt(
  postFilters: readonly Pick<Plugin, 'name'>[],
  { preempts, priority }: PodShape,
  snapshot: NodeSnapshot,
): boolean {
  for (const { name } of postFilters)
    if (name !== pluginName || (preempts && snapshot.index(createPriorityCounts).lowest < priority))
      return true;
  return false;
}

/**
 * Makes all priorities non-negative. Otherwise, a sum would favor many victims of negative priority over few.
 */
const priorityShift = 2 ** 31;

/**
 * Makes room for a pod by evicting lower-priority pods, on the node where that costs least
 * (default_preemption.go).
 */
export function defaultPreemption({
  minCandidateNodesPercentage = 10,
  minCandidateNodesAbsolute = 100,
}: DefaultPreemptionArgs = {}): Plugin {
  // A finder stands for one state of one scheduler's budgets. Several schedulers may share this plugin and shapes.
  const cachesByFinder = new WeakMap<BudgetFinder, WeakMap<PodShape, CandidateCache>>();
  return {
    name: pluginName,
    uses: ['disruptionBudgets'],
    postFilter(pod, trial) {
      if (!pod.shape.preempts) return undefined;
      if (hasTerminatingVictims(pod, trial)) return { node: pod.nominatedNode!, victims: [] };
      const { resolvable, snapshot } = trial;
      if (snapshot.index(createPriorityCounts).lowest >= pod.shape.priority) return undefined;
      const share = Math.trunc((snapshot.nodes.length * minCandidateNodesPercentage) / 100);
      const candidatesNeeded = Math.max(share, minCandidateNodesAbsolute);
      const findBudgets = budgetFinderOf(snapshot.objects);
      const caches = cachesByFinder.get(findBudgets) ?? new WeakMap<PodShape, CandidateCache>();
      cachesByFinder.set(findBudgets, caches);
      let cache = caches.get(pod.shape);
      if (cache === undefined) caches.set(pod.shape, (cache = []));
      const candidateOn = (node: NodeView): Candidate | undefined => {
        const { slot, generation } = node;
        const cached = cache[slot];
        const isLocal = trial.isLocal(node);
        if (isLocal && cached?.generation === generation) return cached.candidate;
        const candidate = selectVictims(node, pod, trial, findBudgets);
        // Fill the gaps, because a sparse array falls back to slow dictionary mode.
        while (cache.length < slot) cache.push(undefined);
        if (isLocal) cache[slot] = { generation, candidate };
        return candidate;
      };
      const candidates: Candidate[] = [];
      // kube-scheduler starts at a random offset. Derive it from the pod instead, so that decisions are
      // deterministic.
      const start = Number(fnv1a64(pod.uid) % BigInt(Math.max(1, resolvable.length)));
      for (let i = 0; i < resolvable.length && candidates.length < candidatesNeeded; i++) {
        const candidate = candidateOn(resolvable[(start + i) % resolvable.length]!);
        if (candidate !== undefined) candidates.push(candidate);
      }
      return cheapestCandidate(candidates);
    },
  };
}

/** Reports whether victims on the pod's nominated node are still terminating. */
function hasTerminatingVictims(pod: PodView, { snapshot, resolvable }: Trial): boolean {
  const node = pod.nominatedNode === undefined ? undefined : snapshot.node(pod.nominatedNode);
  if (node === undefined || !resolvable.includes(node)) return false;
  for (const each of node.pods.values()) {
    if (each.terminating && each.shape.priority < pod.shape.priority) return true;
  }
  return false;
}

/**
 * Selects victims: removes all lower-priority pods, then restores those that still fit, most important first.
 */
function selectVictims(
  node: NodeView,
  pod: PodView,
  trial: Trial,
  findBudgets: BudgetFinder,
): Candidate | undefined {
  const lower = [...node.pods.values()].filter(({ shape }) => shape.priority < pod.shape.priority);
  if (lower.length === 0) return undefined;
  return trial.on(node, (copy) => {
    for (const each of lower) copy.remove(each);
    if (!copy.fits()) return undefined;
    const victims: PodView[] = [];
    const reprieve = (each: PodView): boolean => {
      copy.putBack(each);
      if (copy.fits()) return true;
      copy.remove(each);
      victims.push(each);
      return false;
    };
    const { violating, others } = splitByBudget(lower.toSorted(moreImportantFirst), findBudgets);
    const violations = violating.filter((each) => !reprieve(each)).length;
    for (const each of others) reprieve(each);
    victims.sort(moreImportantFirst);
    return { node: node.name, victims, cost: costOf(victims, violations) };
  });
}

function moreImportantFirst(a: PodView, b: PodView): number {
  if (a.shape.priority !== b.shape.priority) return b.shape.priority - a.shape.priority;
  return startOf(a) === startOf(b) ? 0 : startOf(a) - startOf(b);
}

/** Returns the pod's start time. A pod that has not started counts as the newest. */
function startOf({ startedAtMillis = Infinity }: PodView): number {
  return startedAtMillis;
}

/** Returns the budgets that select the pods of a shape. */
type BudgetFinder = (shape: PodShape) => readonly DisruptionBudget[];

const budgetFinders = new WeakMap<
  ClusterObjects,
  { readonly generation: number; readonly find: BudgetFinder }
>();

/** The results are cached until an object changes, because each preemption looks at the pods of many nodes. */
function budgetFinderOf(objects: ClusterObjects): BudgetFinder {
  const cached = budgetFinders.get(objects);
  if (cached?.generation === objects.generation) return cached.find;
  const byNamespace = Map.groupBy(objects.disruptionBudgets, ([name]) => name.slice(0, name.indexOf('/')));
  const byShape = new WeakMap<PodShape, readonly DisruptionBudget[]>();
  const find: BudgetFinder = (shape) => {
    let budgets = byShape.get(shape);
    if (budgets === undefined) {
      budgets = (byNamespace.get(shape.namespace) ?? [])
        .map(([, budget]) => budget)
        .filter(({ selector }) => matchesLabelSelector(selector, shape.labels));
      byShape.set(shape, budgets);
    }
    return budgets;
  };
  budgetFinders.set(objects, { generation: objects.generation, find });
  return find;
}

/** Splits the pods by whether evicting them, in this order, would violate a disruption budget. */
function splitByBudget(
  pods: readonly PodView[],
  findBudgets: BudgetFinder,
): { readonly violating: readonly PodView[]; readonly others: readonly PodView[] } {
  const used = new Map<DisruptionBudget, number>();
  const violating: PodView[] = [];
  const others: PodView[] = [];
  for (const pod of pods) {
    let violates = false;
    for (const budget of findBudgets(pod.shape)) {
      if (budget.disruptedPods.includes(pod.name)) continue;
      const count = (used.get(budget) ?? 0) + 1;
      used.set(budget, count);
      if (count > budget.disruptionsAllowed) violates = true;
    }
    (violates ? violating : others).push(pod);
  }
  return { violating, others };
}

/**
 * Selects by fewest budget violations, lowest top victim priority, lowest priority sum, fewest victims,
 * latest start time and finally order.
 */
function cheapestCandidate(candidates: readonly Candidate[]): Nomination | undefined {
  let best: Candidate | undefined;
  for (const candidate of candidates)
    if (best === undefined || isLess(candidate.cost, best.cost)) best = candidate;
  return best;
}

function costOf(victims: readonly PodView[], violations: number): readonly number[] {
  const [worst] = victims;
  // The pod already fits without victims.
  if (worst === undefined) return [-1];
  const highest = worst.shape.priority;
  const starts = victims.filter(({ shape }) => shape.priority === highest).map(startOf);
  let sum = 0;
  for (const { shape } of victims) sum += shape.priority + priorityShift;
  return [violations, highest, sum, victims.length, -Math.min(...starts)];
}

function isLess(a: readonly number[], b: readonly number[]): boolean {
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  return i < a.length && a[i]! < (b[i] ?? Infinity);
}
