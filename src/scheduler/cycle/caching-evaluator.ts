import { defineLimit } from '../../base/limits.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import {
  checkScore,
  DirectEvaluator,
  highestScoring,
  RejectedNodeSet,
  rejectedSum,
  type FilterResult,
  type LocalFilter,
  type LocalScorer,
  type NodeEvaluator,
  type PluginRejection,
} from './node-evaluator.ts';

/** Some of a profile's node-local plugins, in the profile's order. */
export interface PluginGroup {
  readonly filters: readonly LocalFilter[];
  readonly scorers: readonly LocalScorer[];
}

/** Maximum number of distinct rejections that one NodeResults interns. */
const internedMax = defineLimit('scheduler.interned-results', 16, [1, 4]);

/** The results of a group of plugins for one kind of pod, in arrays indexed by node slot. */
export class NodeResults {
  /** Each node's generation at its last evaluation, or 0 if it was never evaluated. */
  generations: Float64Array = new Float64Array(0);
  readonly rejections: (PluginRejection | undefined)[] = [];
  /** One array per scorer. Entries of rejected nodes are meaningless. */
  readonly scores: Float64Array[];
  /** By scorer: whether it has returned anything but 0. */
  readonly hasScored: boolean[];
  /** The weighted sums of the scorers that need no normalization, or `rejectedSum`. */
  sums: Float64Array = new Float64Array(0);
  readonly #shape: PodShape;
  readonly #scorers: readonly LocalScorer[];
  readonly #direct: DirectEvaluator;
  readonly #interned: PluginRejection[] = [];

  constructor(shape: PodShape, { filters, scorers }: PluginGroup) {
    this.#shape = shape;
    this.#scorers = scorers;
    this.#direct = new DirectEvaluator(shape, filters, scorers);
    this.scores = scorers.map(() => new Float64Array(0));
    this.hasScored = scorers.map(() => false);
  }

  evaluate(node: NodeView, generation: number): void {
    const { slot } = node;
    if (slot >= this.generations.length) this.#grow(slot + 1);
    const rejection = this.#direct.rejectionOf(node);
    this.rejections[slot] = rejection && this.#intern(rejection);
    this.sums[slot] = rejection === undefined ? this.#score(node) : rejectedSum;
    // Record the generation last, so that a node for which a plugin threw is evaluated again instead of
    // passing as feasible.
    this.generations[slot] = generation;
  }

  #score(node: NodeView): number {
    let sum = 0;
    for (let i = 0; i < this.#scorers.length; i++) {
      const { plugin, weight } = this.#scorers[i]!;
      const score = plugin.score(this.#shape, node);
      this.scores[i]![node.slot] = score;
      if (score !== 0) this.hasScored[i] = true;
      if (plugin.normalize === undefined) sum += weight * checkScore(score, plugin);
    }
    return sum;
  }

  /** Reuses an equal rejection, so that rejections can be compared and counted by identity. */
  #intern(rejection: PluginRejection): PluginRejection {
    for (const known of this.#interned) if (isSameRejection(known, rejection)) return known;
    if (this.#interned.length < internedMax.value) this.#interned.push(rejection);
    return rejection;
  }

  #grow(atLeast: number): void {
    const length = Math.max(atLeast, 2 * this.generations.length, 64);
    this.generations = growArray(this.generations, length);
    for (const [i, scores] of this.scores.entries()) this.scores[i] = growArray(scores, length);
    this.sums = growArray(this.sums, length);
    while (this.rejections.length < length) this.rejections.push(undefined);
  }
}

/**
 * Evaluates nodes from two caches: one for the plugins that read only the Node object, and one for those that also
 * read the node's pods. After a pod is placed, only the second group runs again, and only for that node.
 */
export class CachingEvaluator implements NodeEvaluator {
  readonly #ofSpec: NodeResults;
  readonly #ofPods: NodeResults;
  /** By the scorer's index in the profile: its index in `#ofSpec`, or else the complement of that in `#ofPods`. */
  readonly #columns: readonly number[];
  /** The last result in which no node was feasible. */
  #infeasible: FilterResult | undefined;

  constructor(ofSpec: NodeResults, ofPods: NodeResults, columns: readonly number[]) {
    this.#ofSpec = ofSpec;
    this.#ofPods = ofPods;
    this.#columns = columns;
  }

  rejectionOf(node: NodeView): PluginRejection | undefined {
    return this.#passes(node) ? undefined : this.#cachedRejectionOf(node);
  }

  scoreOf(scorer: number, { slot }: NodeView): number {
    const column = this.#columns[scorer]!;
    return column >= 0 ? this.#ofSpec.scores[column]![slot]! : this.#ofPods.scores[~column]![slot]!;
  }

  isNeutral(scorer: number): boolean {
    const column = this.#columns[scorer]!;
    return column >= 0 && !this.#ofSpec.hasScored[column]!;
  }

  sumOf({ slot }: NodeView): number {
    return this.#ofSpec.sums[slot]! + this.#ofPods.sums[slot]!;
  }

  best(nodes: readonly NodeView[]): readonly NodeView[] {
    return highestScoring(nodes, (node) => (this.#passes(node) ? this.sumOf(node) : rejectedSum));
  }

  filterAll(nodes: readonly NodeView[]): FilterResult {
    const feasible: NodeView[] = [];
    for (let i = 0; i < nodes.length; i++) if (this.#passes(nodes[i]!)) feasible.push(nodes[i]!);
    if (feasible.length > 0) return new PartlyFeasible(this, nodes, feasible);
    // A result that is still valid keeps its memoized counts.
    const last = this.#infeasible?.rejected;
    if (
      last?.nodes !== nodes ||
      nodes.some((node, i) => this.#cachedRejectionOf(node) !== last.rejections[i])
    ) {
      const rejections = nodes.map((node) => this.#cachedRejectionOf(node)!);
      this.#infeasible = { feasible, rejected: new RejectedNodeSet(nodes, rejections) };
    }
    return this.#infeasible!;
  }

  #passes(node: NodeView): boolean {
    const { slot } = node;
    const ofSpec = this.#ofSpec;
    if (ofSpec.generations[slot] !== node.specGeneration) ofSpec.evaluate(node, node.specGeneration);
    if (ofSpec.sums[slot] === rejectedSum) return false;
    const ofPods = this.#ofPods;
    if (ofPods.generations[slot] !== node.generation) ofPods.evaluate(node, node.generation);
    return ofPods.sums[slot] !== rejectedSum;
  }

  #cachedRejectionOf({ slot }: NodeView): PluginRejection | undefined {
    return this.#ofSpec.rejections[slot] ?? this.#ofPods.rejections[slot];
  }
}

/** Collects the rejections only on request, because only explanations read them if some node is feasible. */
class PartlyFeasible implements FilterResult {
  readonly feasible: readonly NodeView[];
  readonly #evaluator: NodeEvaluator;
  readonly #nodes: readonly NodeView[];

  constructor(evaluator: NodeEvaluator, nodes: readonly NodeView[], feasible: readonly NodeView[]) {
    this.#evaluator = evaluator;
    this.#nodes = nodes;
    this.feasible = feasible;
  }

  get rejected(): RejectedNodeSet {
    const nodes = this.#nodes.filter((node) => this.#evaluator.rejectionOf(node) !== undefined);
    return new RejectedNodeSet(
      nodes,
      nodes.map((node) => this.#evaluator.rejectionOf(node)!),
    );
  }
}

function isSameRejection(a: PluginRejection, b: PluginRejection): boolean {
  const one = a.rejection;
  const other = b.rejection;
  if (a.plugin !== b.plugin) return false;
  if (one === other) return true;
  if (one.unresolvable !== other.unresolvable || one.reasons.length !== other.reasons.length) return false;
  for (let i = 0; i < one.reasons.length; i++) if (one.reasons[i] !== other.reasons[i]) return false;
  return true;
}

function growArray(column: Float64Array, length: number): Float64Array {
  const longer = new Float64Array(length);
  longer.set(column);
  return longer;
}
