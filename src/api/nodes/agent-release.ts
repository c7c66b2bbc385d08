/** Recognizes the Nodes of agents that are too old for this release. */

import type { Node } from '../types/node.ts';
import { heartbeatsAnnotation } from './node-state.ts';

/** The oldest release whose hosts can run beside this one. */
export const oldestPeerRelease = '0.6.0';
/** Stands for the release of a host that is too old, and does not report which one it runs. */
export const unknownOldRelease = '0.5.0 or earlier';

export const upgradeRemedy = `A rolling upgrade works only from ${oldestPeerRelease}: upgrade all hosts to ${oldestPeerRelease} first, or stop all hosts and then start the new release on each`;

/** Returns the release of the node's embedded runtime if that is too old. */
export function oldRuntimeReleaseOf({ status }: Pick<Node, 'status'>): string | undefined {
  return /^drydock:\/\/(0\.[1-5]\.\d+)$/.exec(status?.nodeInfo?.['containerRuntimeVersion'] ?? '')?.[1];
}

/** Returns the release of the agent that last reported the node if that is too old, with any runtime. */
export function oldAgentReleaseOf(node: Node): string | undefined {
  const isAgent = node.status?.nodeInfo?.['kubeletVersion']?.endsWith('+drydock') === true;
  if (!isAgent || node.metadata.annotations?.[heartbeatsAnnotation] !== undefined) return undefined;
  return oldRuntimeReleaseOf(node) ?? unknownOldRelease;
}
