import type { JsonMap } from '../api/formats/json.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { QueuePolicy } from './jobs/queue-policy.ts';
import type { ObjectKinds } from './state/cluster-objects.ts';
import type { NodeView } from './state/node-view.ts';
import type { PodShape, PodView } from './state/pod-view.ts';
import type { TypicalPod } from './policies/typical-pods.ts';
import type { NodeSnapshot } from './state/node-snapshot.ts';

/**
 * The plugin interface of the scheduling framework, with the extension points of kube-scheduler in their
 * order. A plugin is one file and one line in plugins/registry.ts. A policy is a set of plugins, and is one
 * file and one line in policies/registry.ts.
 *
 * There are two kinds of methods. `filter` and `score` see only one node and a pod's shape, so their results
 * are cached for all pods of that shape until the node changes. `preFilter` and `preScore` see the whole
 * cluster, and return an object that evaluates each node in this cycle.
 *
 * Every method must be a pure, synchronous function of its arguments, without clocks, randomness or I/O. It
 * must not modify its arguments, except for the scores passed to `normalize`. A policy therefore behaves
 * identically in a benchmark, in simulation and on a real cluster. API calls are returned as an Effect, which
 * the driver performs. Only `reserve` and `unreserve` may keep state inside the plugin.
 */
export interface Plugin {
  /** Declares that `preScore` has no side effects, and returns undefined for all sets of nodes or for none. */
  readonly skipsByPod?: true;
  readonly name: string;

  /** The kinds that the plugin reads from `snapshot.objects`. The driver watches only these. */
  readonly uses?: readonly (keyof ObjectKinds)[];

  /**
   * Limits what `filter` and `score` read, so that their results are cached longer and for more shapes.
   * `node-spec`: the Node object, and the shape's node selector, node affinity and tolerations. `resources`: the
   * whole node, and the shape's requests, GPUs, host ports and disks. By default they may read everything.
   * The `normalize` of a `node-spec` plugin must not depend on how many nodes have each score.
   */
  readonly reads?: 'node-spec' | 'resources';

  // Queueing.

  /** Returns a rejection if the pod must not enter the active queue yet. */
  preEnqueue?(pod: PodView): Verdict;
  /**
   * QueueSort: reports whether `a` is scheduled before `b`. Exactly one plugin implements it, the same in all
   * profiles.
   */
  less?(a: QueuedPod, b: QueuedPod): boolean;
  /**
   * Reports whether the event may make pods of this shape schedulable after this plugin rejected them (kube:
   * QueueingHintFn). If absent, `filter` is rerun on the event's node. Without `filter`, every event may
   * help.
   */
  helps?(event: ClusterEvent, pod: PodShape): boolean;

  // The scheduling cycle.

  /** Returns a rejection if pods of this shape cannot run on the node. */
  filter?(pod: PodShape, node: NodeView): Verdict;
  /** Returns an upper bound on how many more pods of this shape `filter` accepts on the node. */
  room?(pod: PodShape, node: NodeView): number;
  /** Returns a filter that may depend on several nodes, or undefined if every node passes (kube: Skip). */
  preFilter?(pod: PodView, snapshot: NodeSnapshot): NodeFilter | undefined;
  /** Makes room for a pod that has no feasible node. The first plugin that returns a nomination wins. */
  postFilter?(pod: PodView, trial: Trial): Nomination | undefined;

  /**
   * Scores the node: an integer from 0 to `nodeScoreMax`, or any number if `normalize` maps it to that range.
   */
  score?(pod: PodShape, node: NodeView): number;
  /** The `score` of Kubernetes up to version 1.`lastMinor`, for clusters that run such a version. */
  readonly olderScore?: { readonly lastMinor: number; score(pod: PodShape, node: NodeView): number };
  /** Returns a scorer that may depend on several nodes, or undefined if all nodes score 0 (kube: Skip). */
  preScore?(pod: PodView, feasible: readonly NodeView[], snapshot: NodeSnapshot): NodeScorer | undefined;
  /** Maps the scores of all feasible nodes to 0..nodeScoreMax, in place. */
  normalize?(scores: Float64Array): void;

  /** Selects the indexes of the node's devices for the pod. The first plugin that implements it decides. */
  devices?(pod: PodShape, node: NodeView): readonly number[];

  /**
   * Returns this plugin tuned for the expected pods. A driver that knows the workload calls it before
   * starting.
   */
  expecting?(pods: readonly TypicalPod[]): Plugin;

  /** Reserves resources that the node does not account for. A rejection ends the attempt. */
  reserve?(pod: PodView, node: NodeView): Verdict;
  /** Undoes `reserve`. Plugins are called in reverse order, even if their own `reserve` was never reached. */
  unreserve?(pod: PodView, nodeName: string): void;
  /**
   * Allows binding (undefined), rejects the pod or makes it wait. It is called again whenever another pod
   * reaches Permit. `waiting` holds the other waiting pods.
   */
  permit?(pod: PodView, nodeName: string, waiting: readonly PodView[]): Permission;

  // The binding cycle.

  /** Returns the work that must complete before the pod is bound. */
  preBind?(pod: PodView, nodeName: string): Effect | undefined;
  /** Binds the pod with its assigned `devices`. The first plugin that returns an effect is used. */
  bind?(pod: PodView, nodeName: string): Effect | undefined;
  /** Returns work to do after binding. A failure is only logged. */
  postBind?(pod: PodView, nodeName: string): Effect | undefined;

  // Descheduling, which kube-scheduler leaves to another program.

  /**
   * Returns placed pods of the snapshot to evict, in order. One is skipped if a disruption budget forbids its
   * eviction. Their replacements are scheduled like any other pod.
   */
  deschedule?(snapshot: NodeSnapshot): readonly PodView[] | undefined;
  /** The time between two calls of `deschedule`. Defaults to one minute. */
  readonly descheduleIntervalMillis?: number;
}

/** Creates a plugin from the `args` of its pluginConfig. @throws ConfigurationError if they are invalid */
export type PluginFactory = (args: JsonMap) => Plugin;

/** An invalid field in a scheduler configuration. */
export class ConfigurationError extends Error {
  /** Path of the field, such as `scoringStrategy.type`. Empty for the whole value. */
  readonly field: string;

  constructor(field: string, problem: string) {
    super(problem);
    this.name = 'ConfigurationError';
    this.field = field;
  }
}

/**
 * API calls that the driver makes for a plugin. A replay skips them. Rejects with ApiError or NetworkError.
 */
export type Effect = (client: ApiClient, signal: AbortSignal) => Promise<void>;

/** The result of `permit`. Undefined allows binding. */
export type Permission = Rejection | { readonly waitMillis: number } | undefined;

/** An event that may make a pending pod schedulable (kube: ClusterEvent). */
export type ClusterEvent =
  /** A node was added, or changed in a way that affects scheduling. */
  | { readonly type: 'node-changed'; readonly node: NodeView }
  | { readonly type: 'node-gone'; readonly name: string }
  /** A pod was bound, or the labels of a bound pod changed. */
  | { readonly type: 'pod-placed'; readonly pod: PodView }
  /**
   * A pod was deleted or terminated, which frees its resources. `node` is undefined if the node is gone too.
   * `wasNominated` means that the pod was not on the node, but has lost its nomination for it.
   */
  | {
      readonly type: 'pod-left';
      readonly pod: PodView;
      readonly node: NodeView | undefined;
      readonly wasNominated?: true;
    }
  /** An unbound pod was added. */
  | { readonly type: 'pod-waiting'; readonly pod: PodView }
  /** An object of a kind that a plugin `uses` was added, changed or deleted. */
  | { readonly type: 'object-changed'; readonly kind: keyof ObjectKinds };

export interface QueuedPod {
  readonly pod: PodView;
  /** Time at which the pod entered the queue. It orders pods of equal priority. */
  readonly queuedAtMillis: number;
  /** Number of times that the pod was popped from the queue. */
  readonly attempts: number;
}

/** The result of preemption: the nominated node and the pods to evict from it. */
export interface Nomination {
  readonly node: string;
  readonly victims: readonly PodView[];
}

/** Lets a PostFilter plugin simulate the removal of pods from nodes. */
export interface Trial {
  readonly snapshot: NodeSnapshot;
  /** The nodes whose rejection preemption could resolve. */
  readonly resolvable: readonly NodeView[];
  /**
   * Runs `attempt` on a copy of the node, on which it can remove and restore pods. All changes are then
   * undone.
   */
  on<T>(node: NodeView, attempt: (node: TrialNode) => T): T;
  /**
   * Reports whether feasibility depends only on the shape and this node, so that it can be cached until the
   * node changes.
   */
  isLocal(node: NodeView): boolean;
}

export interface TrialNode {
  remove(pod: PodView): void;
  putBack(pod: PodView): void;
  /** Reports whether the pod now passes all filters. */
  fits(): boolean;
}

/** The per-cycle filter that `preFilter` returns. */
export interface NodeFilter {
  /** Names of the only nodes that can pass. If absent, all can (kube: PreFilterResult). */
  readonly nodeNames?: ReadonlySet<string>;
  /** A rejection that applies to every node (kube: a failed PreFilter). */
  readonly everywhere?: Rejection;
  filter?(node: NodeView): Verdict;
  /** Called when preemption adds (1) or removes (-1) `pod` on `node` (kube: PreFilterExtensions). */
  podMoved?(pod: PodView, node: NodeView, by: 1 | -1): void;
}

/** The per-cycle scorer that `preScore` returns. */
export interface NodeScorer {
  score(node: NodeView): number;
  /**
   * Overrides the plugin's `normalize` if the scale depends on the cycle. `scores[i]` belongs to `nodes[i]`.
   */
  normalize?(scores: Float64Array, nodes: readonly NodeView[]): void;
}

/** The result of a filter. Undefined means that the node passes. */
export type Verdict = Rejection | undefined;

/** Why a node is not feasible for a pod. */
export interface Rejection {
  /** At least one reason, as shown in events, such as "Insufficient cpu". */
  readonly reasons: readonly string[];
  /**
   * Whether removing pods from the node cannot help, so that preemption skips it (kube:
   * UnschedulableAndUnresolvable).
   */
  readonly unresolvable: boolean;
}

export const nodeScoreMax = 100;

export const unschedulable = (...reasons: string[]): Rejection => ({ reasons, unresolvable: false });
export const unresolvable = (...reasons: string[]): Rejection => ({ reasons, unresolvable: true });

/** How to choose among nodes with the same best score. Benchmarks vary it independently of the policy. */
export const tieBreaks = [
  /** The first node found. */
  'first',
  /** The first node in name order. */
  'name',
  /** The first node in a fixed order derived from the seed. */
  'seeded',
  /** A uniformly random node, using one random number. */
  'random',
  /** A uniformly random node, using as many random numbers as kube-scheduler. */
  'kube',
] as const;
export type TieBreak = (typeof tieBreaks)[number];

/** How many nodes are evaluated. */
export type Sampling =
  /** Every node. */
  | 'all'
  /** Until enough are feasible: from 50% of 100 nodes down to 5% of a very large cluster (kube's default). */
  | 'adaptive'
  /** Until this percentage, from 1 to 100, is feasible (kube: percentageOfNodesToScore). */
  | number;

/** A scheduling policy: a set of weighted plugins. */
export interface Profile {
  readonly name: string;
  /** A plugin with weight 0 filters but does not score. */
  readonly plugins: readonly { readonly plugin: Plugin; readonly weight: number }[];
  readonly tieBreak: TieBreak;
  /** The seed for the `seeded` tie-break. */
  readonly seed: number;
  readonly sampling: Sampling;
  /** Decides which jobs run. If absent, pods are queued one by one, as in kube-scheduler. */
  readonly queue?: QueuePolicy;
  /** Whether the driver must report the nodes' usage. */
  readonly readsUsage?: boolean;
  /** The parameters that the user gave to built-in policies, as text. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The backoff of a configuration file that is used as a policy. The scheduler's own option overrides it. */
  readonly backoff?: { readonly initialMillis: number; readonly maxMillis: number };
  /** Stops the processes of the policy. The caller of `create` calls it after the last use. */
  dispose?(): void;
}

/** A policy as the user named it. Policies may keep state, so each run and leadership term creates its own. */
export interface PolicySource {
  readonly name: string;
  /** The policy receives `seed` for its own random numbers. Defaults to 0. */
  create(seed?: number): Profile;
}
