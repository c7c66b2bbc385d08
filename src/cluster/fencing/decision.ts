/** Decides which lost hosts may be powered off, and when a node that was out of service may return. */

import { isNodeLost, isNodeReady, isOutOfService, outOfServiceKey } from '../../api/nodes/node-state.ts';
import { isTolerated } from '../../api/nodes/toleration.ts';
import { isPodTerminating } from '../../api/pods/state.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';

/** The boot during which a node was marked out of service. */
export const markedBootAnnotation = 'drydock.dev/out-of-service-boot-id';

/** A host whose agent was stopped on purpose may be rebooting, so it must be silent for this long. */
const stoppedSilenceSeconds = 300;

export interface ServerHost {
  readonly name: string;
  readonly host: string;
  /** Whether it takes part in Raft. */
  readonly responds: boolean;
}

export interface Hosts {
  readonly nodes: readonly Node[];
  /** All voting servers, including this one. */
  readonly servers: readonly ServerHost[];
  /** Returns for how long a node's host has been silent, or undefined unless its agent was stopped on purpose. */
  readonly stoppedSilenceMillisOf: (node: Node) => number | undefined;
}

export function awaitsFence(node: Node): boolean {
  return isNodeLost(node) && !isOutOfService(node);
}

/** Returns why the host of a node that awaits a fence must stay on, or undefined if it may be powered off. */
export function findObstacle(
  node: Node,
  { nodes, servers, stoppedSilenceMillisOf }: Hosts,
): string | undefined {
  if ((stoppedSilenceMillisOf(node) ?? Infinity) < stoppedSilenceSeconds * 1000)
    return `its agent was stopped on purpose, and the host has not been silent for ${stoppedSilenceSeconds} s`;
  if (servers.some((server) => server.responds && runsOn(server, node))) return 'its server still responds';
  const ownHosts = servers.filter((server) => !nodes.some((each) => runsOn(server, each)));
  // Hosts that are only lost count too, so that two leaders in a row cannot fence a minority each.
  const lostCount =
    nodes.filter((each) => isNodeLost(each) || isOutOfService(each)).length +
    ownHosts.filter(({ responds }) => !responds).length;
  const hostCount = nodes.length + ownHosts.length;
  if (2 * lostCount >= hostCount)
    return `${lostCount} of ${hostCount} hosts are lost, which is not a minority`;
  return nodes.some(isNodeReady) ? undefined : 'no node is ready for its pods';
}

/**
 * Returns the value that `markedBootAnnotation` must have. It follows the boot while the node is lost, so that only a
 * boot after the last loss ends the mark.
 */
export function markedBootOf(node: Node): string | undefined {
  if (!isOutOfService(node)) return undefined;
  return (isNodeLost(node) ? undefined : node.metadata.annotations?.[markedBootAnnotation]) ?? bootOf(node);
}

/** Reports whether a node that is out of service is ready after a later boot, which has cleared its old mounts. */
export function hasRebooted(node: Node): boolean {
  return isOutOfService(node) && isNodeReady(node) && markedBootOf(node) !== bootOf(node);
}

/** Reports whether the node still has a pod that its mark evicts. */
export function hasOldPod({ spec }: Node, pods: readonly Pod[]): boolean {
  const marks = (spec.taints ?? []).filter(
    ({ key, effect }) => key === outOfServiceKey && effect === 'NoExecute',
  );
  return pods.some(
    (pod) => isPodTerminating(pod) || marks.some((mark) => !isTolerated(mark, pod.spec.tolerations ?? [])),
  );
}

export function bootOf({ status }: Node): string {
  return status?.nodeInfo?.['bootID'] ?? '';
}

function runsOn({ name, host }: ServerHost, { metadata, status }: Node): boolean {
  return name === metadata.name || (status?.addresses ?? []).some(({ address }) => address === host);
}
