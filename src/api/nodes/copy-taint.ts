import type { Node } from '../types/node.ts';

/**
 * Marks the nodes of a restored copy, whose workloads would write to the original's volumes. The kubelet of such a node
 * starts no pod, whatever the pod tolerates.
 */
export const copyTaint = { key: 'drydock.dev/copy', effect: 'NoSchedule' } as const;

export function hasCopyTaint({ spec }: Partial<Pick<Node, 'spec'>>): boolean {
  return spec?.taints?.some(({ key }) => key === copyTaint.key) === true;
}

/** Returns `node` itself if it needs no change. */
export function withCopyTaint(node: Node, isTainted: boolean): Node {
  if (hasCopyTaint(node) === isTainted) return node;
  const { taints = [] } = node.spec ?? {};
  const changed = isTainted ? [...taints, copyTaint] : taints.filter(({ key }) => key !== copyTaint.key);
  return { ...node, spec: { ...node.spec, taints: changed } };
}
