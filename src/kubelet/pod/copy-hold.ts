import { copyTaint, hasCopyTaint } from '../../api/nodes/copy-taint.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { isStatic } from './static-pods.ts';

/** Why a pod must not start yet. */
export type CopyHold = 'tainted' | 'node-unknown';

/**
 * Decides whether a pod without a sandbox may start. Until the Node is known, it may have the taint of a copy. A static
 * pod must start without an API server, so it then waits only if the node registers with that taint.
 */
export function findCopyHold(
  pod: Pod,
  node: Node | undefined,
  registersAsCopy: boolean,
): CopyHold | undefined {
  if (node !== undefined) return hasCopyTaint(node) ? 'tainted' : undefined;
  return registersAsCopy || !isStatic(pod) ? 'node-unknown' : undefined;
}

export function copyHoldMessage(nodeName: string): string {
  return `The cluster is a restored copy, so this node starts no pod. To start its pods, run \`kubectl taint node ${nodeName} ${copyTaint.key}-\``;
}
