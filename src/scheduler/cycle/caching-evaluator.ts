import { defineLimit } from '../../base/limits.ts';
import type { Rejection } from '../framework.ts';
import type { NodeSnapshot } from '../state/node-snapshot.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import {
  checkScore,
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

/** The nodes that pass some filters. Those of one class have the same raw scores from the scorers that normalize. */
interface NodeClasses {
  readonly nodes: readonly NodeView[];
  readonly specGeneration: number;
  /** The members of each class, as positions in `nodes` and as slots. */
  readonly classes: readonly { readonly positions: number[]; readonly slots: number[] }[];
}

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
  readonly #filters: readonly LocalFilter[];
  readonly #interned: PluginRejection[] = [];
  #classes: NodeClasses | undefined;

  constructor(shape: PodShape, { filters, scorers }: PluginGroup) {
    this.#shape = shape;
    this.#scorers = scorers;
    this.#filters = filters;
    this.scores = scorers.map(() => new Float64Array(0));
    this.hasScored = scorers.map(() => false);
  }

  evaluate(node: NodeView, generation: number): void {
    const { slot } = node;
    if (slot >= this.generations.length) this.#grow(slot + 1);
    const rejection = this.#filter(node);
    this.rejections[slot] = rejection;
    this.sums[slot] = rejection === undefined ? this.#score(node) : rejectedSum;
    // Record the generation last, so that a node for which a plugin threw is evaluated again instead of
    // passing as feasible.
    this.generations[slot] = generation;
  }

  /** Requires a group of plugins that read only the Node object. */
  classify({ nodes, generations: { spec } }: NodeSnapshot): NodeClasses['classes'] {
    if (this.#classes?.nodes === nodes && this.#classes.specGeneration === spec) return this.#classes.classes;
    const normalized = this.#scorers.flatMap(({ plugin }, i) => (plugin.normalize === undefined ? [] : i));
    const byScores = new Map<string, NodeClasses['classes'][number]>();
    for (let position = 0; position < nodes.length; position++) {
      const { slot, specGeneration } = nodes[position]!;
      if (this.generations[slot] !== specGeneration) this.evaluate(nodes[position]!, specGeneration);
      if (this.sums[slot] === rejectedSum) continue;
      let key = '';
      for (const i of normalized) if (this.scores[i]![slot] !== 0) key += `${i}=${this.scores[i]![slot]} `;
      const members = byScores.getOrInsertComputed(key, () => ({ positions: [], slots: [] }));
      members.positions.push(position);
      members.slots.push(slot);
    }
    this.#classes = { nodes, specGeneration: spec, classes: [...byScores.values()] };
    return this.#classes.classes;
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

  #filter(node: NodeView): PluginRejection | undefined {
    for (let i = 0; i < this.#filters.length; i++) {
      const rejection = this.#filters[i]!.filter(this.#shape, node);
      if (rejection !== undefined) return this.#intern(this.#filters[i]!.name, rejection);
    }
    return undefined;
  }

  /** Reuses an equal rejection, so that rejections can be compared and counted by identity. */
  #intern(plugin: string, rejection: Rejection): PluginRejection {
    for (const known of this.#interned)
      if (known.plugin === plugin && isSameRejection(known.rejection, rejection)) return known;
    const created = { plugin, rejection };
    if (this.#interned.length < internedMax.value) this.#interned.push(created);
    return created;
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

  contenders(snapshot: NodeSnapshot): readonly NodeView[] {
    const {
      nodes,
      generations: { bySlot },
    } = snapshot;
    const ofPods = this.#ofPods;
    const classes = this.#ofSpec.classify(snapshot);
    const specSums = this.#ofSpec.sums;
    const found: number[] = [];
    let count = 0;
    let { generations, sums } = ofPods;
    for (const { positions, slots } of classes) {
      const first = count;
      let highest = 0;
      for (let i = 0; i < slots.length; i++) {
        const slot = slots[i]!;
        if (slot >= generations.length || generations[slot] !== bySlot[slot]) {
          ofPods.evaluate(nodes[positions[i]!]!, bySlot[slot]!);
          ({ generations, sums } = ofPods);
        }
        const sum = sums[slot]! + specSums[slot]!;
        if (sum < highest || sums[slot] === rejectedSum) continue;
        if (sum > highest) count = first;
        highest = sum;
        found[count++] = positions[i]!;
      }
    }
    return found
      .slice(0, count)
      .toSorted((a, b) => a - b)
      .map((position) => nodes[position]!);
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

function isSameRejection(one: Rejection, other: Rejection): boolean {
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
