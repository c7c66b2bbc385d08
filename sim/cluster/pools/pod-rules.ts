/** What a node autoscaler reads from pods: which ones need a node, and which keep theirs. */

import { mapOf } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';
import { podDisruptionBudgets } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { AutoscalerSettings } from './settings.ts';

const prefix = 'cluster-autoscaler.kubernetes.io';
/** The controllers that the Cluster Autoscaler trusts to replace a pod. */
const replicatingKinds = new Set(['ReplicaSet', 'ReplicationController', 'StatefulSet', 'Job']);

export const nodeAutoscalers = /\b(?:cluster-autoscaler|karpenter)\b/;

export function needsNode(pod: Pod, settings: AutoscalerSettings, wallMillis: number): boolean {
  const { metadata, spec, status = {} } = pod;
  const delayMillis = parseDurationMillis(metadata.annotations?.[`${prefix}/pod-scale-up-delay`] ?? '') ?? 0;
  return (
    spec.nodeName === undefined &&
    status.nominatedNodeName === undefined &&
    !isExpendable(pod, settings) &&
    ageOf(pod, wallMillis) >= Math.max(settings.newPodMillis, delayMillis) &&
    isPodActive(pod) &&
    controllerOf(pod)?.kind !== 'DaemonSet' &&
    status.conditions?.some(({ reason }) => reason === 'Unschedulable') === true
  );
}

export function isExpendable({ spec }: Pod, { priorityMin }: AutoscalerSettings): boolean {
  return (spec.priority ?? 0) < priorityMin;
}

/** Reports whether a pod ends with its node, without an eviction. */
export function isDaemon(pod: Pod): boolean {
  return (
    controllerOf(pod)?.kind === 'DaemonSet' ||
    'kubernetes.io/config.mirror' in (pod.metadata.annotations ?? {})
  );
}

/** Reports whether an annotation keeps a node, or the node of a pod. */
export function isProtected(
  { metadata: { annotations = {} } }: Node | Pod,
  settings: AutoscalerSettings,
): boolean {
  return (
    (settings.annotations.includes('karpenter.sh') &&
      annotations['karpenter.sh/do-not-disrupt'] === 'true') ||
    (settings.annotations.includes(prefix) &&
      (annotations[`${prefix}/scale-down-disabled`] === 'true' ||
        ['false', 'on-completion'].includes(annotations[`${prefix}/safe-to-evict`] ?? '')))
  );
}

/** Reports whether a pod other than a daemon keeps its node. */
export function isPinned(
  pod: Pod,
  settings: AutoscalerSettings,
  state: ClusterState,
  wallMillis: number,
): boolean {
  const { metadata } = pod;
  const { annotations = {}, namespace } = metadata;
  const budgets = state
    .list(podDisruptionBudgets)
    .filter(
      (one) =>
        one.metadata.namespace === namespace &&
        one.spec?.selector !== undefined &&
        matchesLabelSelector(one.spec.selector, metadata.labels),
    );
  const owner = controllerOf(pod);
  const isRisky =
    (owner === undefined
      ? settings.keepsBarePods
      : settings.keepsCustomControllerPods && !replicatingKinds.has(owner.kind)) ||
    (settings.keepsLocalStorage && hasLocalData(pod)) ||
    (settings.keepsSystemPods &&
      namespace === 'kube-system' &&
      budgets.length === 0 &&
      ageOf(pod, wallMillis) <= settings.systemPodMillis);
  return (
    isProtected(pod, settings) ||
    (isRisky && annotations[`${prefix}/safe-to-evict`] !== 'true') ||
    budgets.some(({ status }) => status?.disruptionsAllowed === 0)
  );
}

/** A volume in memory does not count, and neither does one that an annotation declares safe. */
function hasLocalData({ metadata, spec: { volumes = [] } }: Pod): boolean {
  const safe = metadata.annotations?.[`${prefix}/safe-to-evict-local-volumes`]?.split(',') ?? [];
  return volumes.some(
    (volume) =>
      !safe.includes(volume.name) &&
      ('hostPath' in volume || ('emptyDir' in volume && mapOf(volume['emptyDir'])['medium'] !== 'Memory')),
  );
}

/** The clock of the pod's API server can be ahead. */
function ageOf({ metadata }: Pod, wallMillis: number): number {
  return Math.max(0, wallMillis - Date.parse(metadata.creationTimestamp));
}

export function isNodeAutoscaler({ metadata, spec }: Pod): boolean {
  return nodeAutoscalers.test(`${metadata.name} ${spec.containers[0]?.image}`);
}
