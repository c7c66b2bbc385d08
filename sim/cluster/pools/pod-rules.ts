/** What a node autoscaler reads from pods: which ones need a node, which keep theirs, and its own settings. */

import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { isPodActive } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';
import { podDisruptionBudgets } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { PoolLimits } from './pool.ts';

/** A pod with a lower priority gets no node of its own. */
const priorityMin = -10;

export const nodeAutoscalers = /\b(?:cluster-autoscaler|karpenter)\b/;

export function needsNode(pod: Pod): boolean {
  const { spec, status = {} } = pod;
  return (
    spec.nodeName === undefined &&
    status.nominatedNodeName === undefined &&
    (spec.priority ?? 0) >= priorityMin &&
    isPodActive(pod) &&
    controllerOf(pod)?.kind !== 'DaemonSet' &&
    status.conditions?.some(({ reason }) => reason === 'Unschedulable') === true
  );
}

/** Returns how a pod affects the removal of its node. */
export function removalKindOf(pod: Pod, state: ClusterState): 'daemon' | 'pinned' | 'movable' {
  const { metadata, spec } = pod;
  const { annotations = {}, namespace } = metadata;
  if (controllerOf(pod)?.kind === 'DaemonSet' || 'kubernetes.io/config.mirror' in annotations)
    return 'daemon';
  const budgets = state
    .list(podDisruptionBudgets)
    .filter(
      (one) =>
        one.metadata.namespace === namespace &&
        one.spec?.selector !== undefined &&
        matchesLabelSelector(one.spec.selector, metadata.labels),
    );
  const isSafe = annotations['cluster-autoscaler.kubernetes.io/safe-to-evict'];
  const hasLocalData = spec.volumes?.some((volume) => 'emptyDir' in volume || 'hostPath' in volume) === true;
  const isRisky =
    controllerOf(pod) === undefined || hasLocalData || (namespace === 'kube-system' && budgets.length === 0);
  const isPinned =
    isSafe === 'false' ||
    annotations['karpenter.sh/do-not-disrupt'] === 'true' ||
    (isRisky && isSafe !== 'true') ||
    budgets.some(({ status }) => status?.disruptionsAllowed === 0);
  return isPinned ? 'pinned' : 'movable';
}

export function isNodeAutoscaler({ metadata, spec }: Pod): boolean {
  return nodeAutoscalers.test(`${metadata.name} ${spec.containers[0]?.image}`);
}

/** Returns the settings of a pool that the flags of a Cluster Autoscaler override. */
export function flaggedLimitsOf({ spec }: Pod, pool: string): Partial<PoolLimits> {
  const flags = spec.containers.flatMap(({ command = [], args = [] }) => [...command, ...args]).join(' ');
  const [, min, max] = new RegExp(`--nodes[= ](\\d+):(\\d+):${pool}(?: |$)`).exec(flags) ?? [];
  const idleMillis = flags.includes('--scale-down-enabled=false')
    ? Infinity
    : parseDurationMillis(/--scale-down-unneeded-time[= ](\S+)/.exec(flags)?.[1] ?? '');
  return {
    ...(min !== undefined && { min: Number(min), max: Number(max) }),
    ...(idleMillis !== undefined && { idleMillis }),
  };
}
