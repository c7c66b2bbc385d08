import { isNodeReady, isOutOfService } from '../../api/nodes/node-state.ts';
import { compareStrings } from '../../base/order.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { unreachableTaint } from '../nodes/node-health.ts';
import { isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';

/** Upstream's --terminated-pod-gc-threshold. */
export const terminatedPodsMax = 12_500;

export interface PodCollectionState {
  readonly pods: readonly Pod[];
  readonly nodes: ReadonlyMap<string, Node>;
  /** Names of nodes that have bound pods and have been missing for the whole quarantine period. */
  readonly missingNodes: ReadonlySet<string>;
  /** Uids of pods that have been terminating on an unreachable node for long enough to be force-deleted. */
  readonly forceDeletable: ReadonlySet<string>;
}

export type CollectionReason =
  | 'NodeGone'
  | 'NodeOutOfService'
  | 'NeverScheduled'
  | 'NodeUnreachable'
  | 'TooManyTerminated';

/**
 * Returns the pods that nothing else will remove, each with the reason (podgc). They must be force-deleted.
 */
export function podsToCollect(state: PodCollectionState): readonly { pod: Pod; reason: CollectionReason }[] {
  const collected: { pod: Pod; reason: CollectionReason }[] = [];
  const terminated: Pod[] = [];
  for (const pod of state.pods) {
    const { nodeName } = pod.spec;
    if (nodeName !== undefined && state.missingNodes.has(nodeName))
      collected.push({ pod, reason: 'NodeGone' });
    else if (isPodTerminating(pod) && nodeName === undefined)
      collected.push({ pod, reason: 'NeverScheduled' });
    else if (isPodTerminating(pod) && isShutDown(state.nodes.get(nodeName ?? '')))
      collected.push({ pod, reason: 'NodeOutOfService' });
    else if (state.forceDeletable.has(pod.metadata.uid)) collected.push({ pod, reason: 'NodeUnreachable' });
    else if (isPodTerminal(pod) && !isPodTerminating(pod)) terminated.push(pod);
  }
  const oldestFirst = terminated.toSorted(
    (a, b) =>
      compareStrings(a.metadata.creationTimestamp, b.metadata.creationTimestamp) ||
      compareStrings(a.metadata.uid, b.metadata.uid),
  );
  for (const pod of oldestFirst.slice(0, Math.max(0, terminated.length - terminatedPodsMax))) {
    collected.push({ pod, reason: 'TooManyTerminated' });
  }
  return collected;
}

/** Reports whether the pod is terminating on an unreachable node. */
export function isTerminatingOnUnreachableNode(pod: Pod, nodes: ReadonlyMap<string, Node>): boolean {
  if (!isPodTerminating(pod) || pod.spec.nodeName === undefined) return false;
  const taints = nodes.get(pod.spec.nodeName)?.spec.taints ?? [];
  return taints.some(({ key, effect }) => key === unreachableTaint && effect === 'NoExecute');
}

/** Reports whether the node is marked as shut down (KEP-2268). */
export function isShutDown(node: Node | undefined): boolean {
  return node !== undefined && !isNodeReady(node) && isOutOfService(node);
}
