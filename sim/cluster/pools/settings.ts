/** The settings on which a node autoscaler's decisions depend, with the defaults of the two that are simulated. */

import type { Gap } from '../../manifests/gap.ts';

export interface AutoscalerSettings {
  readonly scanMillis: number;
  /** It does nothing while more nodes are unready than both of these, which are a number and a share. */
  readonly unreadyMax: number;
  readonly unreadyShareMax: number;
  /** A pod with a lower priority neither gets a node nor keeps one. */
  readonly priorityMin: number;
  /** The age below which a pod gets no node. */
  readonly newPodMillis: number;
  /** The most nodes in the cluster, and in the pool. */
  readonly nodesMax: number;
  readonly sizeMax: number;
  /** The time after which a machine that has not registered is given up. */
  readonly provisionMillisMax: number;
  /** How long its pool is then avoided. The time doubles with each failure. */
  readonly backoffMillis: number;
  readonly backoffMillisMax: number;
  /** How long a node must be unneeded. A stated time overrides the pool's `idle`, which overrides the default. */
  readonly statedIdleMillis?: number;
  readonly idleMillis: number;
  readonly unreadyIdleMillis: number;
  readonly removesNodes: boolean;
  readonly removesUnreadyNodes: boolean;
  readonly removesOnlyEmptyNodes: boolean;
  /** A node is needed if its pods request more than this share of it. Of a node with GPUs, only those count. */
  readonly utilizationMax: number;
  readonly gpuUtilizationMax: number;
  readonly ignoresDaemons: boolean;
  /** The prefixes of the annotations that protect a pod or a node. */
  readonly annotations: readonly ('cluster-autoscaler.kubernetes.io' | 'karpenter.sh')[];
  /** Whether such a pod keeps its node. A pod in kube-system without a budget does so up to an age. */
  readonly keepsBarePods: boolean;
  readonly keepsCustomControllerPods: boolean;
  readonly keepsLocalStorage: boolean;
  readonly keepsSystemPods: boolean;
  readonly systemPodMillis: number;
  /** How long no node is drained after each of these events. */
  readonly afterAddMillis: number;
  readonly afterDeleteMillis: number;
  readonly afterFailureMillis: number;
  /** The empty nodes, and the nodes with pods, that are removed at once. */
  readonly emptyRemovalsMax: number;
  readonly drainsMax: number;
  /** Limits the grace period of an evicted pod. */
  readonly graceMillisMax: number;
  /** The time after which a drain is abandoned if a budget still forbids an eviction. */
  readonly evictionMillisMax: number;
  /** The time after which a draining node is removed with its pods. */
  readonly drainMillisMax: number;
}

const minute = 60_000;

/** Those of version 1.36. */
export const clusterAutoscalerDefaults: AutoscalerSettings = {
  scanMillis: 10_000,
  unreadyMax: 3,
  unreadyShareMax: 0.45,
  priorityMin: -10,
  newPodMillis: 0,
  nodesMax: Infinity,
  sizeMax: Infinity,
  provisionMillisMax: 15 * minute,
  backoffMillis: 5 * minute,
  backoffMillisMax: 30 * minute,
  idleMillis: 10 * minute,
  unreadyIdleMillis: 20 * minute,
  removesNodes: true,
  removesUnreadyNodes: true,
  removesOnlyEmptyNodes: false,
  utilizationMax: 0.5,
  gpuUtilizationMax: 0.5,
  ignoresDaemons: false,
  annotations: ['cluster-autoscaler.kubernetes.io'],
  keepsBarePods: true,
  keepsCustomControllerPods: true,
  keepsLocalStorage: true,
  keepsSystemPods: true,
  systemPodMillis: 60 * minute,
  afterAddMillis: 10 * minute,
  afterDeleteMillis: 0,
  afterFailureMillis: 3 * minute,
  emptyRemovalsMax: 10,
  drainsMax: 1,
  graceMillisMax: 10 * minute,
  evictionMillisMax: 2 * minute,
  drainMillisMax: Infinity,
};

/** An input without an autoscaler does not show which one its annotations are for. */
export const unnamedDefaults: AutoscalerSettings = {
  ...clusterAutoscalerDefaults,
  annotations: ['cluster-autoscaler.kubernetes.io', 'karpenter.sh'],
};

/** Karpenter checks a consolidation again after this time, before it acts. */
export const validationMillis = 15_000;

/** Those of a NodePool of `karpenter.sh/v1` with up to ten nodes. */
export const karpenterDefaults: AutoscalerSettings = {
  ...clusterAutoscalerDefaults,
  unreadyMax: Infinity,
  priorityMin: -Infinity,
  backoffMillis: 0,
  idleMillis: validationMillis,
  utilizationMax: Infinity,
  gpuUtilizationMax: Infinity,
  annotations: ['karpenter.sh'],
  keepsBarePods: false,
  keepsCustomControllerPods: false,
  keepsLocalStorage: false,
  keepsSystemPods: false,
  afterAddMillis: 0,
  afterFailureMillis: 0,
  emptyRemovalsMax: 1,
  graceMillisMax: Infinity,
  evictionMillisMax: Infinity,
};

/** What an autoscaler can have to decide: whether to add a node, to which of several pools, or whether to remove one. */
export type Decision = 'growth' | 'choice' | 'removal';

/** A flag or field that is set, but not simulated. It is a gap once one of its decisions is due, or else at once. */
export interface Unread {
  readonly gap: Gap;
  readonly decisions?: readonly Decision[];
}
