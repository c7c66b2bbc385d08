/** The public types of `runPlan`. They must not refer to other modules, because their declarations are shipped. */

export interface PlanOptions {
  /** Files, pipes or directories with the output of `kubectl get -o json` or `-o yaml`, or one kubeconfig. */
  readonly dump?: string | readonly string[];
  /** Reads the cluster of this kubeconfig instead of a dump. Only list requests are sent. */
  readonly kubeconfig?: string;
  /** The kubeconfig's context. Defaults to its current one. */
  readonly context?: string;
  /** The policy that the cluster uses now. Defaults to `kube-default`. */
  readonly scheduler?: string;
  /** One row for each policy, such as `most-allocated` or `./config.yaml`. */
  readonly policies?: readonly string[];
  /** One row for each node shape, such as `16c64g,price=0.77`. */
  readonly shapes?: readonly string[];
  /** The nodes that a shape replaces, as for `drains`. Defaults to all but control-plane and tainted nodes. */
  readonly replace?: string;
  /** One row for each comma-separated list of node names, `PREFIX*` and `LABEL=VALUE`. */
  readonly drains?: readonly string[];
  /** One row for each file or directory of manifests. */
  readonly additions?: readonly string[];
  /** One row for each shape whose nodes join the present ones. Without a number, as few as the pods need. */
  readonly addedNodes?: readonly string[];
  /** The nodes from which `addedNodes` inherit, in the form and with the default of `replace`. */
  readonly like?: string;
  /** Puts all of `shapes`, `drains`, `additions` and `addedNodes` into one row. */
  readonly combine?: boolean;
  /** Adds a last row with the cheapest cluster of present nodes, `shapes` and `addedNodes` that is found to qualify. */
  readonly cheapest?: boolean;
  /** The loss that it must survive: `none`, `node`, `zone`, `LABEL` or `LABEL=VALUE`. Defaults to `node`. */
  readonly survive?: string;
  /** The highest requests and usage of CPU and memory on each of its nodes, in percent. Defaults to 100. */
  readonly maxUtilization?: number;
  /** DaemonSets, as `namespace/name`, for which it keeps no nodes. */
  readonly release?: readonly string[];
  /** The fields, owners' kinds and workloads that do not tie pods to their nodes, as for `--vouch`. */
  readonly vouch?: readonly string[];
  /** States that every image runs on every architecture. By default, a pod keeps those of its application. */
  readonly multiArch?: boolean;
  /** Labels whose nodes fail together if they have the same value. `LABEL=VALUE` tries only that value. */
  readonly failureDomains?: readonly string[];
  /** The hourly prices of the present nodes, by name, instance type or `LABEL=VALUE`. `*` is for all others. */
  readonly prices?: Readonly<Record<string, number>>;
  /** Each seed determines an order of the pods and the random tie-breaks. */
  readonly seeds?: readonly number[];
  /** The maximum number of nodes per row for whose loss the pods are scheduled again. Defaults to 100. */
  readonly nodeLosses?: number;
}

export interface PlanResult {
  readonly seeds: readonly number[];
  /** The present placement, followed by the policies, shapes, drains, additions and added nodes. */
  readonly rows: readonly PlanRow[];
  /** If the cheapest row directs pods, the cheapest that needs only drains and has no more obstacles. */
  readonly drainOnly?: PlanRow;
  readonly warnings: readonly string[];
  /** What the result does not cover. */
  readonly notTested: readonly string[];
}

/** One alternative. Apart from `metrics`, it describes the outcome of its worst seed. */
export interface PlanRow {
  readonly name: string;
  readonly kind:
    | 'present'
    | 'policy'
    | 'shape'
    | 'drain'
    | 'add'
    | 'add-nodes'
    | 'combined'
    | 'drain-only'
    | 'cheapest';
  /** The range of each figure over all seeds. A figure that is unknown, such as a cost without prices, is absent. */
  readonly metrics: { readonly [M in PlanMetric]?: { readonly min: number; readonly max: number } };
  readonly seed: number;
  readonly nodes: readonly PlanNode[];
  /** The present nodes that this alternative does without. */
  readonly removedNodes: readonly string[];
  readonly addedNodes: readonly string[];
  /** The values that the added nodes take from present ones. */
  readonly inherited: readonly string[];
  /** The steps of the change. If a pod is blocked, they end where that happens. */
  readonly steps: readonly PlanStep[];
  readonly interruptions: readonly Interruption[];
  /** The pods that fit no node, with the scheduler's reason. */
  readonly unfit: readonly PodProblem[];
  /** The pods that must move, but that `kubectl drain` could not evict. */
  readonly blocked: readonly PodProblem[];
  /** The pods that lose their node to a pod of higher priority. */
  readonly preempted: readonly string[];
  /** The pods that move away from the data in an emptyDir, hostPath or ephemeral volume. */
  readonly leavingData: readonly string[];
  /** The removed nodes that have or may have the data of volumes. `vouch` settles a mere doubt. */
  readonly dataAtRisk: readonly { readonly node: string; readonly reason: string; readonly vouch?: string }[];
  /** The applications whose pods on a lost node get no running replacement, even if there is room. */
  readonly unreplaced: readonly { readonly application: string; readonly reason: string }[];
  /** For each added application, how many replicas fit. */
  readonly added: readonly AddedApplication[];
  readonly nodeLoss: LossRisk;
  /** Null if no node has a zone. */
  readonly zoneLoss: LossRisk | null;
  /** The losses for each of `failureDomains`. */
  readonly labelLosses: Readonly<Record<string, LossRisk>>;
  readonly newRisks: readonly NewRisk[];
  /** The shortfalls with any seed that the present cluster does not have, or has less of. */
  readonly newShortfalls: readonly Shortfall[];
  /** Only in the rows of the kinds `cheapest` and `drain-only`. */
  readonly cheapest?: {
    readonly survive: string;
    /** No cluster of the offered nodes that qualifies costs less per hour, even if all `doubts` are settled. */
    readonly lowerBound: number;
    /** Empty if the row qualifies. Otherwise no cluster was found that does, and the row qualifies apart from these. */
    readonly obstacles: readonly Obstacle[];
    /** The overloads and failures of rollouts that the present cluster has too, and that do not disqualify the row. */
    readonly existing: readonly Obstacle[];
    /** The seeds with which the row was checked after the search. */
    readonly confirmedSeeds: readonly number[];
    readonly rulePrices: readonly RulePrice[];
    /** The applications of which the plan does not know where else they can run, even after a loss. */
    readonly unknown: readonly string[];
    readonly doubts: readonly PlanDoubt[];
    /** The nodes that the search may not remove. */
    readonly keptNodes: readonly { readonly node: string; readonly reason: string }[];
  };
}

/** Why the plan does not know where else an application can run, or what depends on a node. */
export interface PlanDoubt {
  /** The application, or `Node NAME`. */
  readonly subject: string;
  readonly reason: string;
  /** The narrowest value of `--vouch` that settles it. */
  readonly vouch: string;
  readonly keptNodes: readonly string[];
  /** The subject's nodes that `--drain` removes in spite of the doubt. */
  readonly drainedNodes: readonly string[];
}

/** The cheapest cluster that is found after all of `remedies`. Its cost is per hour. */
export interface RulePrice {
  readonly remedies: readonly { readonly remedy: string; readonly subjects: readonly string[] }[];
  readonly cost: number;
  readonly nodes: number;
}

export interface Shortfall {
  readonly kind: 'rollout' | 'overload' | 'autoscaler' | 'overcommit';
  readonly name: string;
  /** The percentage of the node, the replicas that an autoscaler lacks, or 1 for a rollout. */
  readonly amount: number;
  readonly reason: string;
}

export interface Obstacle {
  /** One with a `domain` occurs in its loss. `restart` occurs during or after a restart of all Deployments. `template` is
   * about the pods that a workload will run again, such as a CronJob. */
  readonly kind:
    | 'blocked'
    | 'pending'
    | 'template'
    | 'stopped'
    | 'down'
    | 'no-room'
    | 'overload'
    | 'rollout'
    | 'restart';
  /** For the load of a node, a text such as `memory usage`, and `percent` is set. */
  readonly application: string;
  readonly percent?: number;
  readonly seed?: number;
  readonly pod?: string;
  readonly domain?: string;
  readonly reason: string;
}

export interface PlanStep {
  /**
   * `schedule` places pending pods. `move` evicts one pod after the other, each with all nodes cordoned but its
   * target. `swap` evicts pods together, because they need each other's room. The others apply to `nodes`.
   */
  readonly action: 'add' | 'cordon' | 'schedule' | 'move' | 'swap' | 'drain' | 'delete';
  readonly nodes: readonly string[];
  /** The nodes of each affected pod before and after the step. Null means pending. A replacement keeps the name. */
  readonly pods: readonly {
    readonly pod: string;
    readonly from: string | null;
    readonly to: string | null;
  }[];
  /** In a `swap`, the evictions and placements in their order. For an eviction, `to` is null. */
  readonly order?: readonly { readonly pod: string; readonly to: string | null }[];
}

/** What a change stops or interrupts, although Kubernetes allows it. */
export interface Interruption {
  readonly kind:
    | 'daemon'
    | 'static'
    | 'job'
    | 'no-retry'
    | 'no-owner'
    | 'local-data'
    | 'protected'
    | 'finalizer'
    | 'delayed'
    | 'placeholder';
  readonly names: readonly string[];
}

/** Harm to an application or a budget that exceeds what any loss of the same level does to it now. */
export interface NewRisk {
  /** `node`, `zone`, or one of `failureDomains`. */
  readonly level: string;
  readonly harm: 'down' | 'budgets' | 'unfit';
  readonly name: string;
  /** The domain whose loss is the worst for it. */
  readonly domain: string;
  /** The pods that have no room or that the budget lacks, or 1 for `down`. */
  readonly count: number;
  readonly before: number;
  /** How many losses do this harm. For `unfit`, more of them are a new risk too. */
  readonly losses: number;
  readonly lossesBefore: number;
}

/** `cpu`, `memory` and `gpu` are percentages, and `cost` is per hour. Each risk is the maximum over all losses. */
export type PlanMetric =
  | 'nodes'
  | 'cpu'
  | 'memory'
  | 'gpu'
  | 'cost'
  | 'moved'
  | 'unfit'
  | 'blocked'
  | 'moreReplicas'
  | `${'node' | 'zone'}Loss${'Down' | 'Replicated' | 'Single' | 'Budgets' | 'Unfit'}`;

export interface PlanNode {
  readonly name: string;
  readonly zone: string | null;
  readonly price: number | null;
  /** The number of pods, without DaemonSet and static pods. */
  readonly pods: number;
  /** The requests of all its pods, in percent of what is allocatable. */
  readonly cpu: number;
  readonly memory: number;
}

export interface PodProblem {
  /** The pod, as `namespace/name`. */
  readonly pod: string;
  /** The node that the pod was on, or null if it had none. */
  readonly node: string | null;
  readonly reason: string;
}

export interface AddedApplication {
  readonly application: string;
  readonly replicas: number;
  readonly fitting: number;
  /** How many further replicas fit without preemption, and why no more do. Null for a DaemonSet. */
  readonly more: { readonly replicas: number; readonly reason: string } | null;
}

export interface LossRisk {
  /** The number of nodes or zones. */
  readonly domains: number;
  /** For how many of them the pods were scheduled again. Replicas and budgets are counted for all. */
  readonly rescheduled: number;
  /** The losses that do harm, the worst first. */
  readonly losses: readonly Loss[];
}

export interface Loss {
  /** The name of the node or zone. */
  readonly domain: string;
  /** The applications that lose all of their healthy replicas. `isSingle` marks those that have only one. */
  readonly down: readonly {
    readonly application: string;
    readonly replicas: number;
    readonly isSingle: boolean;
  }[];
  /** The PodDisruptionBudgets that are left with fewer healthy pods than they require. */
  readonly budgets: readonly {
    readonly budget: string;
    readonly healthy: number;
    readonly required: number;
  }[];
  /** The pods that then fit no node. */
  readonly unfit: readonly (PodProblem & { readonly application: string })[];
}
