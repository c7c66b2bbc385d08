/** Binds a node name to one agent, through an annotation on the Node, and reads the node's pod CIDR. */

import { defineLimit } from '../../base/limits.ts';
import {
  agentIdAnnotation,
  nodeNameTakenMessage,
  previousPodCidrAnnotation,
} from '../../controllers/nodes/node-ownership.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { nodes } from '../../client/resources.ts';
import { UserError } from '../../base/user-error.ts';
import type { Clock } from '../../platform/clock.ts';
import type { PodNetworkMode } from '../settings.ts';
import { metadataAnnotations, type NodeMetadata } from './node-metadata.ts';

const podCidrTimeoutMillis = 30_000;
const pollMillis = 50;
/** A claim is repeated when another client has changed the Node in between. */
const claimAttemptsMax = defineLimit('cluster.node-claim-attempts', 10, [3, 5]);

export class NodeNameTakenError extends UserError {}

export interface NodeClaim {
  readonly nodeName: string;
  readonly agentId: string;
  /** The node's InternalIP. */
  readonly address: string;
  /** The agent's current pod CIDR. Undefined for an agent that joins and takes it from the cluster. */
  readonly podCidr: string | undefined;
  readonly podNetwork: PodNetworkMode;
  /** A new Node has these from the start, so that no pod is scheduled before its taints apply. */
  readonly nodeMetadata?: NodeMetadata | undefined;
}

/**
 * Claims the Node and returns the pod CIDR that the agent must use, once the cluster has assigned one. Returns
 * undefined if `signal` aborts first.
 *
 * @throws NodeNameTakenError, or UserError if no pod CIDR is assigned. Rejects with ApiError or NetworkError
 */
export async function claimNode(
  clock: Clock,
  client: ApiClient,
  claim: NodeClaim,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const { nodeName, podCidr, podNetwork } = claim;
  const deadline = clock.monotonicMillis() + podCidrTimeoutMillis;
  for (;;) {
    const { spec } = await acquireNode(client, claim);
    if (podNetwork === 'loopback') return podCidr;
    if (spec.podCIDR !== undefined || signal?.aborted === true) return spec.podCIDR;
    if (clock.monotonicMillis() > deadline) {
      throw new UserError(
        `node ${nodeName} was not assigned a pod CIDR within ${podCidrTimeoutMillis / 1000} s: check with \`kubectl describe node ${nodeName}\` whether the cluster's --cluster-cidr is exhausted`,
      );
    }
    await clock.sleep(pollMillis);
  }
}

/** Both writes are conditional, so exactly one of several hosts succeeds. */
async function acquireNode(client: ApiClient, claim: NodeClaim): Promise<Node> {
  for (let attempt = 1; ; attempt++) {
    try {
      const node = await findNode(client, claim.nodeName);
      return await (node === undefined ? createNode(client, claim) : adoptNode(client, node, claim));
    } catch (error) {
      const isRace = isApiError(error, 'AlreadyExists') || isApiError(error, 'Conflict');
      if (!isRace || attempt === claimAttemptsMax.value) throw error;
    }
  }
}

async function findNode(client: ApiClient, name: string): Promise<Node | undefined> {
  try {
    return await client.resource(nodes).get(name);
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

function createNode(client: ApiClient, claim: NodeClaim): Promise<Node> {
  const { nodeName, agentId, podCidr, podNetwork, nodeMetadata } = claim;
  const isChosenByAgent = podNetwork === 'loopback';
  const annotations = {
    [agentIdAnnotation]: agentId,
    ...(nodeMetadata && metadataAnnotations(nodeMetadata)),
    ...(podCidr !== undefined && !isChosenByAgent && { [previousPodCidrAnnotation]: podCidr }),
  };
  return client.resource(nodes).create({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: nodeName, annotations, ...(nodeMetadata && { labels: nodeMetadata.labels }) },
    spec: {
      ...(podCidr !== undefined && isChosenByAgent && { podCIDR: podCidr }),
      ...(nodeMetadata && { taints: nodeMetadata.taints }),
    },
  });
}

async function adoptNode(client: ApiClient, node: Node, claim: NodeClaim): Promise<Node> {
  const { name, annotations, resourceVersion } = node.metadata;
  const owner = annotations?.[agentIdAnnotation];
  if (owner === claim.agentId) return node;
  if (owner !== undefined || isReadyElsewhere(node, claim.address)) {
    throw new NodeNameTakenError(nodeNameTakenMessage(name));
  }
  const patch = { metadata: { resourceVersion, annotations: { [agentIdAnnotation]: claim.agentId } } };
  return client.resource(nodes).patch(name, patch, { type: 'merge' });
}

/** Other kubelets set no annotation. Their Node belongs to another host if that host reports it Ready. */
function isReadyElsewhere({ status }: Node, address: string): boolean {
  const isReady = status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True');
  const reported = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  return isReady === true && reported !== undefined && reported !== address;
}
