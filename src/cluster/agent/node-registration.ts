/** Runs a node's kubelet and network for as long as the agent owns its Node, with the pod CIDR that the API assigns. */

import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { Informer } from '../../client/informer.ts';
import { NetworkError } from '../../platform/errors.ts';
import { causeOf } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { UserError } from '../../base/user-error.ts';
import { claimNode, NodeNameTakenError, type NodeClaim } from './node-claim.ts';

/** How long an unreachable API server may delay the start. Pods, including static pods, run without one. */
const requestTimeoutMillis = 3000;
const retryMillis = 2000;

type RunningClaim = NodeClaim & { readonly podCidr: string };

/** A task that follows the agent's own Node. */
export type NodeWatcher = (node: Informer<Node>, signal: AbortSignal) => Promise<void>;

export interface NodeLifecycle {
  /** Runs the kubelet, the network and `watcher` until `signal` aborts. */
  readonly run: (podCidr: string, signal: AbortSignal, watcher?: NodeWatcher) => Promise<void>;
  /** Stops all pods and removes the pod network. Called while `run` is not running. */
  readonly stopPods: (podCidr: string) => Promise<void>;
  /** Persists a new pod CIDR. Called after `stopPods`, so that a crash in between repeats both. */
  readonly changePodCidr: (previous: string, next: string) => void;
}

/**
 * Runs `node` until `signal` aborts. Registers the Node again if it is deleted, and restarts `node` if it then has
 * another pod CIDR.
 *
 * @throws NodeNameTakenError, after stopping the pods, or UserError if a starting node is assigned no pod CIDR
 */
export async function runRegisteredNode(
  platform: Platform,
  client: ApiClient,
  first: RunningClaim,
  node: NodeLifecycle,
  signal: AbortSignal,
): Promise<void> {
  let claim = first;
  try {
    let assigned = await tryClaim(platform, client, claim, signal);
    while (!signal.aborted) {
      if (assigned !== undefined && assigned !== claim.podCidr) {
        platform.logger.warn('pod CIDR changed, restarting all pods', {
          previous: claim.podCidr,
          podCidr: assigned,
        });
        await node.stopPods(claim.podCidr);
        node.changePodCidr(claim.podCidr, assigned);
        claim = { ...claim, podCidr: assigned };
      }
      assigned = await runUntilReassigned(platform, client, claim, node, signal);
    }
  } catch (error) {
    // Its pods are unknown to the cluster, and their addresses may belong to another node.
    if (error instanceof NodeNameTakenError) await node.stopPods(claim.podCidr);
    throw error;
  }
}

/** Returns the new pod CIDR, or undefined if `signal` aborted. */
async function runUntilReassigned(
  platform: Platform,
  client: ApiClient,
  claim: RunningClaim,
  node: NodeLifecycle,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { nodeName, agentId, podCidr } = claim;
  const wakeup = new Wakeup(platform.clock);
  const notify = (): void => wakeup.notify();
  const isAsClaimed = (informer: Informer<Node>): boolean => {
    const cached = informer.lister.get(nodeName);
    if (cached?.metadata.annotations?.[agentIdAnnotation] !== agentId) return false;
    return claim.podNetwork === 'loopback' || cached.spec.podCIDR === podCidr;
  };
  // Aborts when the caller does, or when the pod CIDR is reassigned.
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  let assigned: string | undefined;
  const watch: NodeWatcher = async (informer, stopping) => {
    informer.addHandler({ added: notify, updated: notify, deleted: notify });
    await informer.waitForSync(stopping);
    while (!stopping.aborted) {
      try {
        assigned = isAsClaimed(informer) ? podCidr : await tryClaim(platform, client, claim, stopping);
      } catch (error) {
        if (error instanceof NodeNameTakenError) throw error;
        if (error instanceof UserError)
          platform.logger.warn('node has no pod CIDR, retrying', { problem: error.message });
        else platform.containment.contain('background-task', error, { task: 'node-registration' });
      }
      if (assigned !== undefined && assigned !== podCidr) return abort();
      if (isAsClaimed(informer)) platform.lastingErrors?.clear('agent', 'registration');
      await wakeup.wait(isAsClaimed(informer) ? Number.POSITIVE_INFINITY : retryMillis, stopping);
    }
  };
  signal.addEventListener('abort', abort);
  try {
    await node.run(podCidr, stop.signal, watch);
  } finally {
    signal.removeEventListener('abort', abort);
  }
  return assigned;
}

/** Returns undefined if the API is unavailable. */
async function tryClaim(
  { clock, lastingErrors, logger }: Platform,
  client: ApiClient,
  claim: NodeClaim,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const podCidr = await claimNode(
      clock,
      client.withTimeout?.(requestTimeoutMillis) ?? client,
      claim,
      signal,
    );
    lastingErrors?.clear('agent', 'registration');
    return podCidr;
  } catch (error) {
    lastingErrors?.publish({ component: 'agent', object: 'registration', cause: causeOf(error) });
    if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    logger.warn('failed to register the node, retrying', { node: claim.nodeName, problem: error.message });
    return undefined;
  }
}
