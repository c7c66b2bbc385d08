import { must } from '../../base/assert.ts';
import { compareStrings } from '../../base/order.ts';
import {
  checkScore,
  TolerantEvaluator,
  type NodeEvaluator,
  type LocalFilter,
  type LocalScorer,
  RejectedNodeSet,
  type PluginRejection,
  type FilterResult,
} from './node-evaluator.ts';
import { Evaluators } from './evaluators.ts';
import { tightestDevices } from '../state/gpus.ts';
import {
  unresolvable,
  type ClusterEvent,
  type Nomination,
  type Plugin,
  type Profile,
  type QueuedPod,
  type Rejection,
  type Trial,
  type Verdict,
} from '../framework.ts';
import { mayPreempt } from '../plugins/default-preemption.ts';
import { suspected } from '../plugins/node-unschedulable.ts';
import { competingNominees, type NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import type { QueueRules } from '../queue.ts';
import { numFeasibleNodesToFind } from './sampling.ts';
import { NodeTrial, firstRejection, type CycleFilter } from '../state/trial.ts';
import { createTieBreaker, type TieBreaker, type RandomInteger } from './tie-break.ts';
import type { NodeSnapshot } from '../state/node-snapshot.ts';

/** The outcome of a scheduling cycle for one pod. */
export type Decision = Scheduled | Unschedulable;

export interface Scheduled {
  readonly type: 'scheduled';
  readonly node: string;
  /** Indexes of the node's devices that are assigned to the pod. */
  readonly devices: readonly number[];
  /** Present only if `explain` was set. */
  readonly explanation?: Explanation;
}

/** The details behind the choice of a node. */
export interface Explanation {
  /** The total weighted score of each feasible node, in the order in which the nodes were found. */
  readonly scores: readonly NodeScore[];
  /** The nodes with the best score, in the same order. */
  readonly ties: readonly string[];
  /** Nodes that were evaluated and rejected. */
  readonly rejected: readonly Rejected[];
  /** Each plugin's contribution, in the order of `scores`. */
  readonly parts: readonly ScorePart[];
}

/** A node that failed a filter. */
export interface Rejected {
  readonly node: NodeView;
  /** The rejection by the first failing plugin. */
  readonly pluginRejection: PluginRejection;
}

export interface ScorePart {
  readonly plugin: string;
  readonly weight: number;
  /** Unweighted scores, from 0 to `nodeScoreMax`. */
  readonly scores: Float64Array;
}

export interface Unschedulable {
  readonly type: 'unschedulable';
  readonly message: string;
  readonly rejected: readonly Rejected[];
  /** Number of nodes per reason. A node may have several reasons. */
  readonly reasons: ReadonlyMap<string, number>;
  /** Number of nodes that each plugin rejected. */
  readonly rejectors: ReadonlyMap<string, number>;
  /** Nodes that removing pods could make feasible. These are the candidates for preemption. */
  readonly resolvable: readonly NodeView[];
}

export interface NodeScore {
  readonly node: string;
  /** The weighted sum over all plugins. */
  readonly score: number;
}

export interface DecideOptions {
  /** Additional plugins for this pod only, which carry the extenders' results. */
  readonly extraPlugins?: Profile['plugins'];
  /** Whether to include an Explanation. This makes the cycle several times more expensive. */
  readonly explain?: boolean;
  /** Rejects the nodes for which a `filter` or `score` throws, instead of throwing. Slower. Defaults to false. */
  readonly skipFailingNodes?: boolean;
}

type Weighted<P> = { readonly plugin: P; readonly weight: number };
type ClusterFilter = Required<Pick<Plugin, 'name' | 'preFilter'>>;
type ClusterScorer = Required<Pick<Plugin, 'preScore'>>;

/**
 * The scheduling cycle: filters the nodes, scores the feasible ones and selects the best (kube: schedulePod).
 * Its caches do not affect decisions. The only state that does is the node at which sampling starts.
 *
 * ```ts
 * const cycle = new SchedulingCycle(defaultPolicy, (bound) => random.integer(bound));
 * const decision = cycle.decide(pod, cache.snapshot());
 * if (decision.type === 'scheduled') cache.assume(pod, decision.node, decision.devices);
 * ```
 */
export class SchedulingCycle implements QueueRules {
  /** The plugins that implement Reserve or Permit. */
  readonly reservers: readonly Plugin[];
  /** The filter that can bound how many pods a node accepts, if there is one. */
  readonly bounder: Plugin | undefined;
  readonly #profile: Profile;
  readonly #breakTie: TieBreaker;
  readonly #filters: readonly LocalFilter[];
  readonly #scorers: readonly LocalScorer[];
  readonly #clusterFilters: readonly ClusterFilter[];
  readonly #clusterScorers: readonly Weighted<Plugin & ClusterScorer>[];
  readonly #sorter: Required<Pick<Plugin, 'less'>> | undefined;
  readonly #gates: readonly Required<Pick<Plugin, 'preEnqueue'>>[];
  readonly #postFilters: readonly Required<Pick<Plugin, 'name' | 'postFilter'>>[];
  readonly #evaluators: Evaluators;
  /** Reused by every cycle, because allocating a typed array is slow. */
  #buffer = new Float64Array(0);
  /**
   * Evaluators of shapes that had no feasible node in their last cycle. That is probably still true, and
   * checking only the changed nodes confirms it faster than a full pass.
   */
  readonly #lastInfeasible = new WeakSet<NodeEvaluator>();
  /** Whether each node's score is independent of all other nodes. */
  readonly #hasLocalScores: boolean;
  /** Whether `NodeEvaluator.contenders` applies to the pods that the cluster scorers skip. */
  readonly #mayUseContenders: boolean;
  /**
   * The index at which sampling resumes, so that every node is eventually evaluated (kube:
   * nextStartNodeIndex).
   */
  #nextNode = 0;

  /** `randomInteger` is called only for ties, and only if the profile breaks them at random. */
  constructor(profile: Profile, randomInteger: RandomInteger) {
    const { plugins } = profile;
    const scoring = plugins.filter(({ weight }) => weight > 0);
    this.#profile = profile;
    this.reservers = plugins
      .map(({ plugin }) => plugin)
      .filter((plugin) => (plugin.reserve ?? plugin.unreserve ?? plugin.permit) !== undefined);
    this.bounder = plugins.find(({ plugin }) => plugin.filter && plugin.room)?.plugin;
    this.#breakTie = createTieBreaker(profile.tieBreak, randomInteger, profile.seed);
    this.#filters = withPoint(plugins, 'filter').map(({ plugin }) => plugin);
    this.#clusterFilters = withPoint(plugins, 'preFilter').map(({ plugin }) => plugin);
    // A policy's plugin comes after the default PrioritySort.
    this.#sorter = withPoint(plugins, 'less').at(-1)?.plugin;
    this.#gates = withPoint(plugins, 'preEnqueue').map(({ plugin }) => plugin);
    this.#postFilters = withPoint(plugins, 'postFilter').map(({ plugin }) => plugin);
    this.#scorers = withPoint(scoring, 'score');
    this.#clusterScorers = withPoint(scoring, 'preScore');
    this.#evaluators = new Evaluators({ filters: this.#filters, scorers: this.#scorers });
    this.#mayUseContenders =
      this.#clusterScorers.every(({ plugin }) => plugin.skipsByPod) &&
      this.#scorers.every(({ plugin }) => plugin.normalize === undefined || plugin.reads === 'node-spec');
    this.#hasLocalScores =
      this.#clusterScorers.length === 0 &&
      this.#scorers.every(({ plugin }) => plugin.normalize === undefined);
  }

  restartSampling(): void {
    this.#nextNode = 0;
  }

  /** Selects a node for `pod`. The result is deterministic given the arguments and the earlier calls. */
  decide(
    pod: PodView,
    snapshot: NodeSnapshot,
    { extraPlugins = [], explain = false, skipFailingNodes = false }: DecideOptions = {},
  ): Decision {
    const evaluator = skipFailingNodes
      ? new TolerantEvaluator(pod.shape, this.#filters, this.#scorers)
      : this.#evaluators.of(pod.shape);
    const filters = this.#cycleFilters(pod, snapshot, extraPlugins);
    if (!explain && extraPlugins.length === 0 && this.#isNodeLocal(filters, snapshot)) {
      const best = this.#hasLocalScores
        ? evaluator.best(snapshot.nodes)
        : this.#bestContenders(pod, snapshot, evaluator);
      if (best.length > 0) return this.#scheduled(pod, best);
    }
    const filtered = this.#filter(pod, snapshot, evaluator, filters);
    const { feasible } = filtered;
    if (feasible.length === 0) {
      const everywhere = filters.find(({ filter }) => filter.everywhere !== undefined)?.filter.everywhere;
      return new LazyUnschedulable(snapshot.nodes.length, filtered, everywhere);
    }
    const parts: ScorePart[] | undefined = explain ? [] : undefined;
    const totals = this.#score(pod, feasible, snapshot, evaluator, extraPlugins, parts);
    const best = withHighestTotal(feasible, totals);
    const decision = this.#scheduled(pod, best);
    if (parts === undefined) return decision;
    const scores = feasible.map(({ name }, i) => ({ node: name, score: totals[i]! }));
    const ties = best.map(({ name }) => name);
    return { ...decision, explanation: { scores, ties, rejected: rejectedOf(filtered), parts } };
  }

  /** Returns the best nodes without scoring all of them, or none if that is not possible. */
  #bestContenders(pod: PodView, snapshot: NodeSnapshot, evaluator: NodeEvaluator): readonly NodeView[] {
    if (!this.#mayUseContenders || evaluator.contenders === undefined) return [];
    for (const { plugin } of this.#clusterScorers)
      if (plugin.preScore(pod, [], snapshot) !== undefined) return [];
    this.#nextNode = snapshot.nodes.length;
    const nodes = evaluator.contenders(snapshot);
    return nodes.length <= 1
      ? nodes
      : withHighestTotal(nodes, this.#score(pod, nodes, snapshot, evaluator, [], undefined));
  }

  #scheduled({ shape }: PodView, best: readonly NodeView[]): Scheduled {
    const node = best.length === 1 ? best[0]! : this.#breakTie(best);
    return { type: 'scheduled', node: node.name, devices: this.#devicesFor(shape, node) };
  }

  /**
   * Reports whether all nodes are evaluated, each independently. Cached results then hold for all unchanged
   * nodes.
   */
  #isNodeLocal(filters: readonly CycleFilter[], snapshot: NodeSnapshot): boolean {
    const count = snapshot.nodes.length;
    const evaluatesAllNodes = numFeasibleNodesToFind(this.#profile.sampling, count) === count;
    return evaluatesAllNodes && filters.length === 0 && !snapshot.isRoomMade();
  }

  /**
   * Returns the feasible nodes that `decide` would consider, without advancing sampling. Extenders receive
   * these.
   */
  feasible(pod: PodView, snapshot: NodeSnapshot): readonly NodeView[] {
    const nextNode = this.#nextNode;
    const filters = this.#cycleFilters(pod, snapshot, []);
    const { feasible } = this.#filter(pod, snapshot, this.#evaluators.of(pod.shape), filters);
    this.#nextNode = nextNode;
    return feasible;
  }

  /**
   * Runs the PostFilter plugins, which try to make room for an unschedulable pod. Adds to `refusers` the per-cycle
   * filters that rejected a node even without some of its pods.
   */
  runPostFilters(
    pod: PodView,
    snapshot: NodeSnapshot,
    decision: Pick<Unschedulable, 'resolvable'>,
    refusers?: Set<string>,
  ): Nomination | undefined {
    if (!this.mayPreempt(pod.shape, snapshot)) return undefined;
    const { resolvable } = decision;
    const filters = this.#cycleFilters(pod, snapshot, []);
    // A suspicion may be wrong, so a pod that fits on a suspect node waits for it instead of evicting others.
    const isOnlySuspect = (node: NodeView): boolean =>
      node.isSuspect === true &&
      this.#filters.every((plugin) => (plugin.filter(pod.shape, node) ?? suspected) === suspected) &&
      firstRejection(filters, node) === undefined;
    if (snapshot.nodes.some(isOnlySuspect)) {
      // Any event may end its fit there. No plugin has this name, so `helps` accepts all events.
      refusers?.add('suspicion');
      return undefined;
    }
    const trial: Trial = {
      snapshot,
      resolvable,
      on: (node, attempt) => {
        const copy = new NodeTrial(node, pod.shape, this.#filters, filters, refusers);
        for (const other of competingNominees(pod, node)) copy.putBack(other);
        const result = attempt(copy);
        copy.undo();
        return result;
      },
      isLocal: (node) => filters.length === 0 && competingNominees(pod, node).length === 0,
    };
    for (const plugin of this.#postFilters) {
      const nomination = plugin.postFilter(pod, trial);
      if (nomination !== undefined) return nomination;
    }
    return undefined;
  }

  /** A quick test that is false only if `runPostFilters` cannot find victims. */
  mayPreempt(shape: PodShape, snapshot: NodeSnapshot): boolean {
    return mayPreempt(this.#postFilters, shape, snapshot);
  }

  /** Reports whether the event may let a pod preempt on a node where it does not fit. */
  mayAllowPreemption(event: ClusterEvent, shape: PodShape): boolean {
    if (!shape.preempts || this.#postFilters.length === 0) return false;
    // A pod of lower priority could have been a victim, so its departure changes nothing.
    const freesRoom = event.type === 'pod-left' && event.pod.shape.priority >= shape.priority;
    const node = freesRoom || event.type === 'node-changed' ? event.node : undefined;
    if (node === undefined) return false;
    // The pod may have waited for this node, which is now tainted.
    if (node.isSuspect === true) return true;
    for (const pod of node.pods.values()) {
      if (pod.shape.priority < shape.priority)
        return this.#evaluators.of(shape).rejectionOf(node)?.rejection.unresolvable !== true;
    }
    return false;
  }

  less(a: QueuedPod, b: QueuedPod): boolean {
    return must(this.#sorter, 'a QueueSort plugin is required').less(a, b);
  }

  preEnqueue(pod: PodView): Verdict {
    for (const plugin of this.#gates) {
      const rejection = plugin.preEnqueue(pod);
      if (rejection !== undefined) return rejection;
    }
    return undefined;
  }

  helps(event: ClusterEvent, shape: PodShape, rejectors: ReadonlySet<string>): boolean {
    // Any event may help a pod that was rejected by an extender or another source without hints.
    const names = new Set(this.#profile.plugins.map(({ plugin }) => plugin.name));
    if ([...rejectors].some((name) => !names.has(name))) return true;
    let isLocal = false;
    for (const { plugin } of this.#profile.plugins) {
      if (!rejectors.has(plugin.name)) continue;
      const isNodeLocalFilter = plugin.filter !== undefined && plugin.preFilter === undefined;
      if (plugin.helps === undefined && isNodeLocalFilter) isLocal = true;
      else if (plugin.helps?.(event, shape) !== false) return true;
    }
    const node = event.type === 'node-changed' || event.type === 'pod-left' ? event.node : undefined;
    return isLocal && node !== undefined && this.#evaluators.of(shape).rejectionOf(node) === undefined;
  }

  #cycleFilters(
    pod: PodView,
    snapshot: NodeSnapshot,
    extraPlugins: Profile['plugins'],
  ): readonly CycleFilter[] {
    const filters: CycleFilter[] = [];
    const runPreFilter = (plugin: ClusterFilter): void => {
      const filter = plugin.preFilter(pod, snapshot);
      if (filter !== undefined) filters.push({ plugin: plugin.name, filter });
    };
    for (const plugin of this.#clusterFilters) runPreFilter(plugin);
    for (const { plugin } of withPoint(extraPlugins, 'preFilter')) runPreFilter(plugin);
    return filters;
  }

  #filter(
    pod: PodView,
    snapshot: NodeSnapshot,
    evaluator: NodeEvaluator,
    filters: readonly CycleFilter[],
  ): Filtered {
    if (this.#isNodeLocal(filters, snapshot)) {
      this.#nextNode = snapshot.nodes.length;
      return evaluator.filterAll(snapshot.nodes);
    }
    const rejectionOf = (node: NodeView): PluginRejection | undefined =>
      evaluator.rejectionOf(node) ??
      firstRejection(filters, node) ??
      (node.nominated.length > 0 ? this.#rejectionWithNominatedPods(pod, node, filters) : undefined);
    // Try the nominated node first. If it fits, no other node is evaluated.
    const nominated = pod.nominatedNode === undefined ? undefined : snapshot.node(pod.nominatedNode);
    if (nominated !== undefined && rejectionOf(nominated) === undefined) {
      return { feasible: [nominated], rejected: noRejectedNodes };
    }
    if (filters.length === 0 && this.#lastInfeasible.has(evaluator)) {
      const partition = evaluator.filterAll(snapshot.nodes);
      if (partition.feasible.length === 0) return partition;
      this.#lastInfeasible.delete(evaluator);
    }
    const candidates = candidatesOf(filters, snapshot);
    const { nodes } = candidates;
    const numNodesToFind = numFeasibleNodesToFind(this.#profile.sampling, nodes.length);
    const start = numNodesToFind < nodes.length ? this.#nextNode % nodes.length : 0;
    const feasible: NodeView[] = [];
    const infeasible: NodeView[] = [];
    const rejections: PluginRejection[] = [];
    let evaluated = 0;
    for (; evaluated < nodes.length && feasible.length < numNodesToFind; evaluated++) {
      const at = start + evaluated;
      const node = nodes[at < nodes.length ? at : at - nodes.length]!;
      const pluginRejection = rejectionOf(node);
      if (pluginRejection === undefined) {
        feasible.push(node);
      } else {
        infeasible.push(node);
        rejections.push(pluginRejection);
      }
    }
    this.#nextNode = start + evaluated;
    if (feasible.length === 0) this.#lastInfeasible.add(evaluator);
    return {
      feasible,
      rejected: new RejectedNodeSet(infeasible, rejections),
      get excluded() {
        return candidates.excluded;
      },
    };
  }

  /**
   * Checks that the pod also fits with the node's nominated pods added (kube:
   * RunFilterPluginsWithNominatedPods).
   */
  #rejectionWithNominatedPods(
    pod: PodView,
    node: NodeView,
    filters: readonly CycleFilter[],
  ): PluginRejection | undefined {
    const nominees = competingNominees(pod, node);
    if (nominees.length === 0) return undefined;
    const trial = new NodeTrial(node, pod.shape, this.#filters, filters);
    for (const nominee of nominees) trial.putBack(nominee);
    const pluginRejection = trial.refusal();
    trial.undo();
    return pluginRejection;
  }

  /** Returns the weighted sum for each node. If `parts` is given, appends each plugin's scores to it. */
  #score(
    pod: PodView,
    nodes: readonly NodeView[],
    snapshot: NodeSnapshot,
    evaluator: NodeEvaluator,
    extraPlugins: Profile['plugins'],
    parts: ScorePart[] | undefined,
  ): Float64Array {
    if (this.#buffer.length < 2 * nodes.length) this.#buffer = new Float64Array(4 * nodes.length);
    const totals = this.#buffer.subarray(0, nodes.length);
    const scores = this.#buffer.subarray(nodes.length, 2 * nodes.length);
    // Without an explanation, start from the cached sum of the scorers that need no normalization.
    for (let i = 0; i < nodes.length; i++) totals[i] = parts === undefined ? evaluator.sumOf(nodes[i]!) : 0;
    const count = (plugin: Plugin, weight: number): void => {
      addScores(totals, scores, weight, plugin);
      parts?.push({ plugin: plugin.name, weight, scores: scores.slice() });
    };
    for (const [scorer, { plugin, weight }] of this.#scorers.entries()) {
      if (parts === undefined && (plugin.normalize === undefined || evaluator.isNeutral?.(scorer) === true))
        continue;
      for (let i = 0; i < nodes.length; i++) scores[i] = evaluator.scoreOf(scorer, nodes[i]!);
      plugin.normalize?.(scores);
      count(plugin, weight);
    }
    const clusterScorers =
      extraPlugins.length === 0
        ? this.#clusterScorers
        : [...this.#clusterScorers, ...withPoint(extraPlugins, 'preScore')];
    for (const { plugin, weight } of clusterScorers) {
      const scorer = plugin.preScore(pod, nodes, snapshot);
      if (scorer === undefined) continue;
      for (let i = 0; i < nodes.length; i++) scores[i] = scorer.score(nodes[i]!);
      if (scorer.normalize === undefined) plugin.normalize?.(scores);
      else scorer.normalize(scores, nodes);
      count(plugin, weight);
    }
    return totals;
  }

  #devicesFor(shape: PodShape, node: NodeView): readonly number[] {
    if (shape.gpu === undefined || shape.gpu.byDevicePlugin) return [];
    const [chooser] = withPoint(this.#profile.plugins, 'devices');
    return chooser === undefined
      ? tightestDevices(shape.gpu, node.gpus)
      : chooser.plugin.devices(shape, node);
  }
}

function addScores(totals: Float64Array, scores: Float64Array, weight: number, plugin: Plugin): void {
  for (let i = 0; i < scores.length; i++) totals[i]! += weight * checkScore(scores[i]!, plugin);
}

/** Returns the nodes with the highest total, in input order. */
function withHighestTotal(nodes: readonly NodeView[], totals: Float64Array): readonly NodeView[] {
  let highest = -Infinity;
  for (let i = 0; i < totals.length; i++) if (totals[i]! > highest) highest = totals[i]!;
  const best: NodeView[] = [];
  for (let i = 0; i < totals.length; i++) if (totals[i] === highest) best.push(nodes[i]!);
  return best;
}

interface Filtered extends FilterResult {
  /** Nodes that a PreFilter excluded by name. Computed lazily. */
  readonly excluded?: RejectedNodeSet;
}

const noRejectedNodes = new RejectedNodeSet([], []);

function rejectedOf({ rejected, excluded = noRejectedNodes }: Filtered): readonly Rejected[] {
  const { nodes, rejections } = rejected.with(excluded);
  return nodes.map((node, i) => ({ node, pluginRejection: rejections[i]! }));
}

/** Returns the plugins that implement an extension point. */
function withPoint<K extends keyof Plugin>(
  plugins: Profile['plugins'],
  point: K,
): readonly Weighted<Plugin & Required<Pick<Plugin, K>>>[] {
  const implementsPoint = (entry: Weighted<Plugin>): entry is Weighted<Plugin & Required<Pick<Plugin, K>>> =>
    entry.plugin[point] !== undefined;
  return plugins.filter(implementsPoint);
}

interface Candidates {
  readonly nodes: readonly NodeView[];
  /** The nodes that a PreFilter excluded. */
  readonly excluded: RejectedNodeSet;
}

/** Returns the intersection of the node sets that the PreFilters selected, or all nodes if none did. */
function candidatesOf(filters: readonly CycleFilter[], snapshot: NodeSnapshot): Candidates {
  const restricting = filters.filter(({ filter }) => filter.nodeNames !== undefined);
  if (restricting.length === 0) return { nodes: snapshot.nodes, excluded: noRejectedNodes };
  const [first, ...others] = restricting.map(({ filter }) => must(filter.nodeNames));
  const names = [...must(first)].filter((name) => others.every((each) => each.has(name)));
  const nodes = names.map((name) => snapshot.node(name)).filter((node) => node !== undefined);
  return {
    nodes,
    // Computed lazily, because most pods fit one of the few selected nodes.
    get excluded() {
      const plugins = restricting.map(({ plugin }) => plugin);
      const pluginRejection = {
        plugin: must(plugins[0]),
        rejection: unresolvable(`node(s) didn't satisfy plugin(s) [${plugins.join(' ')}]`),
      };
      const named = new Set(nodes);
      const excluded = snapshot.nodes.filter((node) => !named.has(node));
      return new RejectedNodeSet(
        excluded,
        excluded.map(() => pluginRejection),
      );
    },
  };
}

/**
 * An Unschedulable decision that aggregates its reasons lazily, because drivers that drop pods never read
 * them.
 */
class LazyUnschedulable implements Unschedulable {
  readonly type = 'unschedulable';
  readonly #nodeCount: number;
  readonly #filtered: Filtered;
  readonly #everywhere: Rejection | undefined;
  #all: RejectedNodeSet | undefined;

  constructor(nodeCount: number, filtered: Filtered, everywhere: Rejection | undefined) {
    this.#nodeCount = nodeCount;
    this.#filtered = filtered;
    this.#everywhere = everywhere;
  }

  get #rejectedNodes(): RejectedNodeSet {
    const { rejected, excluded = noRejectedNodes } = this.#filtered;
    return (this.#all ??= rejected.with(excluded));
  }

  get rejected(): readonly Rejected[] {
    return rejectedOf(this.#filtered);
  }

  get message(): string {
    if (this.#everywhere === undefined || this.#nodeCount === 0)
      return fitError(this.#nodeCount, this.reasons);
    return `0/${this.#nodeCount} nodes are available: ${this.#everywhere.reasons.join(', ')}.`;
  }

  get reasons(): ReadonlyMap<string, number> {
    return this.#rejectedNodes.reasons;
  }

  get rejectors(): ReadonlyMap<string, number> {
    return this.#rejectedNodes.rejectors;
  }

  get resolvable(): readonly NodeView[] {
    return this.#rejectedNodes.resolvable;
  }
}

/** Formats kube-scheduler's FitError, such as `0/3 nodes are available: 3 Insufficient cpu.` */
function fitError(nodeCount: number, reasons: ReadonlyMap<string, number>): string {
  if (nodeCount === 0) return 'no nodes available to schedule pods';
  const parts = [...reasons].map(([reason, count]) => `${count} ${reason}`).toSorted(compareStrings);
  return `0/${nodeCount} nodes are available: ${parts.join(', ')}.`;
}
