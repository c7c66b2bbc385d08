/**
 * The annotations and the error by which `drydock agent` and the controllers agree on which host owns a Node.
 */

/** Annotation: the random ID of the agent that owns the node name. It is not a secret. */
export const agentIdAnnotation = 'drydock.dev/agent-id';

/** Annotation: the agent's pod CIDR before its Node was deleted. The node gets it again if it is free. */
export const previousPodCidrAnnotation = 'drydock.dev/previous-pod-cidr';

/** Returns the error message for a host that uses the name of another host's node. */
export function nodeNameTakenMessage(name: string): string {
  return `node name "${name}" is in use by another host: join with a different --name, or, if that host is gone or was reinstalled, run \`kubectl delete node ${name}\` first`;
}
