import { isApiError } from '../../api/meta/status.ts';
import { must } from '../../base/assert.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { claimNode, NodeNameTakenError, type NodeClaim } from '../agent/node-claim.ts';
import { findApiServers } from '../api-servers.ts';
import { obtainCertificate, type NodeCertificateStore } from '../certificates/node-certificates.ts';
import type { AgentSettings } from '../settings.ts';
import { tokenRejectedError, type DiscoveredCluster } from './discovery.ts';
import { bearerOf, type JoinToken } from './join-token.ts';

export interface AgentJoinAdapters {
  readonly certificates: NodeCertificateStore;
  /** Reports whether an interrupted join left a client certificate that is still usable. */
  hasClientCertificate(): Promise<boolean>;
  /** Returns a Platform that presents one of the saved certificates. */
  platformWith(certificate: 'client' | 'proxy'): Promise<Platform>;
  discardCertificates(): void;
  /** Returns the ID with which the agent claims its Node. It must survive restarts. */
  agentId(): string;
  /** Returns the node's InternalIP. `client` may list Nodes. @throws UserError if the host has no usable address */
  chooseAddress(apiServers: readonly Address[], client: ApiClient): Promise<string>;
  /** Wraps the client that registers the Node. */
  readonly observeClient?: (client: ApiClient) => ApiClient;
}

/**
 * Joins a cluster as an agent: the token obtains the client certificate, which obtains the other
 * certificates and claims the node name. Returns the settings that the cluster determines.
 *
 * @throws UserError. Rejects with ApiError or NetworkError
 */
export async function joinAsAgent(
  { server, platform }: DiscoveredCluster,
  token: JoinToken,
  node: Omit<NodeClaim, 'agentId' | 'address'>,
  adapters: AgentJoinAdapters,
): Promise<Pick<AgentSettings, 'apiServers' | 'podCidr'> & Pick<NodeClaim, 'address'>> {
  const { nodeName } = node;
  const { clock } = platform;
  const { certificates: store, observeClient = (client) => client } = adapters;
  // Only the serving certificate contains the address.
  const requester = { clock, store, nodeName, address: '' };
  const options = { servers: [server], tls: 'mutual', userAgent: `drydock-agent/${nodeName}` } as const;
  try {
    // Request a certificate only if there is none, because once the Node exists, a token can no longer obtain
    // one for its name.
    if (!(await adapters.hasClientCertificate())) {
      const client = createApiClient(platform, { ...options, token: () => bearerOf(token) });
      await obtainCertificate({ ...requester, client }, 'client');
    }
  } catch (error) {
    throw isApiError(error, 'Unauthorized') ? tokenRejectedError(server, token) : error;
  }
  const client = createApiClient(await adapters.platformWith('client'), options);
  await obtainCertificate({ ...requester, client }, 'proxy');
  const proxy = createApiClient(await adapters.platformWith('proxy'), options);
  const apiServers = (await findApiServers(proxy)) ?? [server];
  const address = await adapters.chooseAddress(apiServers, proxy);
  let podCidr: string;
  try {
    podCidr = must(
      await claimNode(clock, observeClient(client), { ...node, address, agentId: adapters.agentId() }),
    );
  } catch (error) {
    // A host that loses the name to another keeps no credentials.
    if (error instanceof NodeNameTakenError) adapters.discardCertificates();
    throw error;
  }
  await obtainCertificate({ ...requester, address, client }, 'serving');
  return { apiServers, podCidr, address };
}
