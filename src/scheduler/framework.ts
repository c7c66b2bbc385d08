import type { JsonMap } from '../api/formats/json.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { ObjectKinds } from './state/cluster-objects.ts';
import type { NodeSnapshot, NodeView } from './state/node-view.ts';
import type { PodShape, PodView } from './state/pod-view.ts';
import type { TypicalPod } from './policies/typical-pods.ts';

/**
 * The scheduling framework: what a plugin may decide, in kube-scheduler's words and order. A plugin is one file and
 * one line in plugins/registry.ts; a policy is a set of them, and one file and one line in policies/registry.ts.
 *
 * There are two kinds of questions. `filter` and `score` see one node and a pod's shape, and nothing else: their
 * answers are remembered until the node changes, for every pod of that shape. `preFilter` and `preScore` see the
 * whole cluster first, and hand back who answers for each node in this cycle.
 *
 * Every method is a pure, synchronous function of its arguments: no clock, no randomness, no I/O, and but for
 * the scores that `normalize` is there to rewrite it changes nothing it is given. So one policy gives the same
 * answers in a benchmark, in a simulation and on a live cluster. What has to happen in the API is returned as an
 * Effect, which the host carries out. `reserve` and `unreserve` alone may keep books, inside the plugin.
 */
export interface Plugin {
  readonly name: string;

  /** What it looks up in `snapshot.objects`: the host keeps these alone fresh. */
  readonly uses?: readonly (keyof ObjectKinds)[];

  // The queue.

  /** Why the pod must not be tried yet. undefined: it may enter the active queue. */
  preEnqueue?(pod: PodView): Verdict;
  /** QueueSort: whether `a` is tried before `b`. One plugin has this, the same one in all profiles. */
  less?(a: QueuedPod, b: QueuedPod): boolean;
  /**
   * Whether what happened may have ended what this plugin rejected pods of this shape for (kube: QueueingHintFn).
   * Absent: what `filter` says of the node where it happened; without `filter` everything may help.
   */
  helps?(event: ClusterEvent, pod: PodShape): boolean;

  // The scheduling cycle.

  /** Whether pods of this shape can run on the node at all. */
  filter?(pod: PodShape, node: NodeView): Verdict;
  /** For what depends on more than one node. undefined: every node passes (kube: Skip). */
  preFilter?(pod: PodView, snapshot: NodeSnapshot): NodeFilter | undefined;
  /** When no node suits: how to make room. The first plugin of a profile that has an answer decides. */
  postFilter?(pod: PodView, trial: Trial): Nomination | undefined;

  /** How well the node suits: an integer from 0 to `nodeScoreMax`, or any number if `normalize` maps it there. */
  score?(pod: PodShape, node: NodeView): number;
  /** For what depends on more than one node. undefined: all nodes score 0 (kube: Skip). */
  preScore?(pod: PodView, feasible: readonly NodeView[], snapshot: NodeSnapshot): NodeScorer | undefined;
  /** Brings the scores of all feasible nodes into 0..nodeScoreMax, in place. */
  normalize?(scores: Float64Array): void;

  /** Which of the node's devices the pod gets, by index; the first plugin of a profile that has this decides. */
  devices?(pod: PodShape, node: NodeView): readonly number[];

  /** The same plugin for a cluster where such pods are expected; a host that knows them asks before it begins. */
  expecting?(pods: readonly TypicalPod[]): Plugin;

  /** Takes what the pod will use there and no node counts. A rejection ends the attempt. */
  reserve?(pod: PodView, node: NodeView): Verdict;
  /** Gives it back, in reverse order, also when this plugin's `reserve` was never reached. */
  unreserve?(pod: PodView, nodeName: string): void;
  /**
   * Whether the pod may be bound now: undefined, a rejection, or for how long to wait. Asked again each time another
   * pod comes to wait; `waiting` are the others that do.
   */
  permit?(pod: PodView, nodeName: string, waiting: readonly PodView[]): Permission;

  // The binding cycle.

  /** What must be done before the pod is bound. */
  preBind?(pod: PodView, nodeName: string): Effect | undefined;
  /** Binds the pod, with the `devices` that it has now; the first plugin of a profile that returns an effect does. */
  bind?(pod: PodView, nodeName: string): Effect | undefined;
  /** What may be done afterwards; a failure is logged and changes nothing. */
  postBind?(pod: PodView, nodeName: string): Effect | undefined;
}

/** Makes a plugin from the `args` of its pluginConfig. @throws ConfigurationError for args that make no sense */
export type PluginFactory = (args: JsonMap) => Plugin;

/** One field of a configuration that cannot be used. */
export class ConfigurationError extends Error {
  /** `scoringStrategy.type`; '' is the whole. */
  readonly field: string;

  constructor(field: string, problem: string) {
    super(problem);
    this.name = 'ConfigurationError';
    this.field = field;
  }
}

/** Work on the API that the host does for a plugin; a replay leaves it out. Rejects with ApiError or NetworkError. */
export type Effect = (client: ApiClient, signal: AbortSignal) => Promise<void>;

/** undefined: go on. */
export type Permission = Rejection | { readonly waitMillis: number } | undefined;

/** Something that may help a pod that waits (kube: ClusterEvent). */
export type ClusterEvent =
  /** It came, or something on it changed that scheduling looks at. */
  | { readonly type: 'node-changed'; readonly node: NodeView }
  | { readonly type: 'node-gone'; readonly name: string }
  /** A pod has a node now, or its labels changed there. */
  | { readonly type: 'pod-placed'; readonly pod: PodView }
  /** A pod is gone or has ended, and its room is free; without `node` the node is gone too. */
  | { readonly type: 'pod-left'; readonly pod: PodView; readonly node: NodeView | undefined }
  /** A pod without a node came. */
  | { readonly type: 'pod-waiting'; readonly pod: PodView }
  /** An object of a kind that a plugin `uses` came, changed or went. */
  | { readonly type: 'object-changed'; readonly kind: keyof ObjectKinds };

export interface QueuedPod {
  readonly pod: PodView;
  /** When it entered the queue; orders pods of one priority. */
  readonly queuedAtMillis: number;
  /** Times it was taken. */
  readonly attempts: number;
}

/** Where room is made for a pod, and by whom. */
export interface Nomination {
  readonly node: string;
  readonly victims: readonly PodView[];
}

/** What would be if pods left a node. */
export interface Trial {
  readonly snapshot: NodeSnapshot;
  /** Nodes whose pods are in the way: those that were not rejected for good. */
  readonly resolvable: readonly NodeView[];
  /** `attempt` moves pods of the node away and back and asks whether the pod fits; afterwards all is as it was. */
  on<T>(node: NodeView, attempt: (node: TrialNode) => T): T;
  /** Whether what fits there hangs on the pod's shape and the node alone, so that it can be remembered until the node changes. */
  isLocal(node: NodeView): boolean;
}

export interface TrialNode {
  remove(pod: PodView): void;
  putBack(pod: PodView): void;
  /** Whether all filters let the pod pass now. */
  fits(): boolean;
}

/** Answers for each node in one cycle; made by `preFilter`. */
export interface NodeFilter {
  /** The only nodes that can pass, by name; absent: all may (kube: PreFilterResult). */
  readonly nodeNames?: ReadonlySet<string>;
  /** Why no node at all can pass, whatever the nodes are (kube: a PreFilter that fails). */
  readonly everywhere?: Rejection;
  filter?(node: NodeView): Verdict;
  /** `pod` came to or left `node` after this was made, as preemption tries it (kube: PreFilterExtensions). */
  podMoved?(pod: PodView, node: NodeView, by: 1 | -1): void;
}

/** Answers for each feasible node in one cycle; made by `preScore`. */
export interface NodeScorer {
  score(node: NodeView): number;
  /** Instead of the plugin's `normalize`, where the scale depends on the cycle. `nodes[i]` has `scores[i]`. */
  normalize?(scores: Float64Array, nodes: readonly NodeView[]): void;
}

/** undefined: the node passes. */
export type Verdict = Rejection | undefined;

/** Why a node does not suit a pod. */
export interface Rejection {
  /** As they appear in the event: "Insufficient cpu". At least one. */
  readonly reasons: readonly string[];
  /** No change on this node's pods would help (kube: UnschedulableAndUnresolvable), so preemption need not try. */
  readonly unresolvable: boolean;
}

export const nodeScoreMax = 100;

export const unschedulable = (...reasons: string[]): Rejection => ({ reasons, unresolvable: false });
export const unresolvable = (...reasons: string[]): Rejection => ({ reasons, unresolvable: true });

/** Which of the best nodes is taken when several have the same score: a factor of its own in every experiment. */
export const tieBreaks = [
  /** The first that was found. */
  'first',
  /** The first in name order. */
  'name',
  /** The first in an order of nodes that the seed shuffles once. */
  'seeded',
  /** Any of them, each as likely: one draw. */
  'random',
  /** Any of them, each as likely, by as many draws as kube-scheduler makes. */
  'kube',
] as const;
export type TieBreak = (typeof tieBreaks)[number];

/** How many nodes are looked at. */
export type Sampling =
  /** Every node. */
  | 'all'
  /** Until enough are feasible: 50 % of a hundred nodes, 5 % of very many (kube's default). */
  | 'adaptive'
  /** Until this many per cent are feasible, 1 to 100 (kube: percentageOfNodesToScore). */
  | number;

/** A set of plugins with weights: one scheduling policy. */
export interface Profile {
  readonly name: string;
  /** A plugin of weight 0 filters, and is not asked for scores. */
  readonly plugins: readonly { readonly plugin: Plugin; readonly weight: number }[];
  readonly tieBreak: TieBreak;
  /** For `seeded`. */
  readonly seed: number;
  readonly sampling: Sampling;
}
