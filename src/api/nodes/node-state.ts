import type { Node } from '../types/node.ts';

/** Reports whether the Ready condition is True, which requires a recent heartbeat from a healthy kubelet. */
export function isNodeReady({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}

/** Reports whether the kubelet is silent. One that reports False still stops its pods and unmounts their volumes. */
export function isNodeLost({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'Unknown';
}

export const outOfServiceKey = 'node.kubernetes.io/out-of-service';
export const outOfServiceTaint = {
  key: outOfServiceKey,
  value: 'nodeshutdown',
  effect: 'NoExecute',
} as const;

/** Reports whether an administrator or a fence command has confirmed that the node is shut down. */
export function isOutOfService(node: Node): boolean {
  return (node.spec.taints ?? []).some(({ key }) => key === outOfServiceKey);
}

/** The condition that a node has while its host is silent (docs/design/suspicion.md). */
export const suspectConditionType = 'drydock.dev/Suspect';

export function isNodeSuspect({ status }: Pick<Node, 'status'>): boolean {
  return status?.conditions?.find(({ type }) => type === suspectConditionType)?.status === 'True';
}

/** An agent that sends heartbeats sets this annotation to its boot ID, which another kubelet would leave behind. */
export const heartbeatsAnnotation = 'drydock.dev/heartbeats-boot-id';

export function sendsHeartbeats({ metadata, status }: Node): boolean {
  return metadata.annotations?.[heartbeatsAnnotation] === (status?.nodeInfo?.['bootID'] ?? '');
}

/** Reports whether Services avoid the pods on a node, which is undefined after its deletion. */
export function isSuspectOrMissing(node: Pick<Node, 'status'> | undefined): boolean {
  return node === undefined || isNodeSuspect(node);
}

/** The annotation with which an agent reports why its node reaches the pods of no other node. */
export const podPathFaultAnnotation = 'drydock.dev/pod-path-fault';

export function podPathFaultOf({ metadata }: Node): string | undefined {
  return metadata.annotations?.[podPathFaultAnnotation];
}

export function withoutSuspicion(node: Node): Node {
  if (!isNodeSuspect(node)) return node;
  const conditions = (node.status?.conditions ?? []).filter(({ type }) => type !== suspectConditionType);
  return { ...node, status: { ...node.status, conditions } };
}
