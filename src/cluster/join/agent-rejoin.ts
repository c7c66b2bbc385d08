import { isApiError } from '../../api/meta/status.ts';
import { UserError } from '../../base/user-error.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { rejoinAnnotations, type RejoinProof } from '../../controllers/certificates/rejoin-proof.ts';
import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import type { Address } from '../../platform/network.ts';
import { httpsUrl } from '../address.ts';
import { obtainCertificate } from '../certificates/node-certificates.ts';
import type { AgentJoinAdapters } from './agent-join.ts';
import { tokenRejectedError, type DiscoveredCluster } from './discovery.ts';
import { bearerOf, type JoinToken } from './join-token.ts';

export interface AgentRejoinAdapters extends Pick<
  AgentJoinAdapters,
  'certificates' | 'platformWith' | 'agentId'
> {
  /** Signs a certificate request with the key of the expired client certificate. */
  prove(request: string): RejoinProof;
}

/**
 * Replaces the expired client certificates of an agent. The Node, its pod CIDR and its pods stay as they are. The
 * running agent renews the serving certificate, and the proxy's if this is interrupted.
 *
 * @throws UserError. Rejects with ApiError or NetworkError
 */
export async function rejoinAsAgent(
  { server, platform }: Pick<DiscoveredCluster, 'server' | 'platform'>,
  token: JoinToken,
  node: { readonly nodeName: string; readonly address: string },
  adapters: AgentRejoinAdapters,
): Promise<void> {
  const requester = { ...node, clock: platform.clock, store: adapters.certificates };
  const options = { servers: [server], tls: 'mutual', userAgent: `drydock-agent/${node.nodeName}` } as const;
  const annotationsFor = (request: string): Record<string, string> => ({
    ...rejoinAnnotations(adapters.prove(request)),
    [agentIdAnnotation]: adapters.agentId(),
  });
  try {
    const client = createApiClient(platform, { ...options, token: () => bearerOf(token) });
    await obtainCertificate({ ...requester, client, annotationsFor }, 'client');
  } catch (error) {
    throw isApiError(error, 'Unauthorized') ? tokenRejectedError(server, token) : error;
  }
  const client = createApiClient(await adapters.platformWith('client'), options);
  await obtainCertificate({ ...requester, client }, 'proxy');
  platform.logger.info('rejoined the cluster', { node: node.nodeName });
}

/** Returns the error for an agent that needs a token to rejoin. `cause` is why the configured token did not work. */
export function invalidCertificateError(
  nodeName: string,
  problem: string,
  server: Address,
  cause?: Error,
): UserError {
  const attempt = cause === undefined ? '' : `, and it failed to rejoin (${cause.message})`;
  return new UserError(
    `the certificate of node ${nodeName} ${problem}${attempt}: if this host's clock is wrong, correct it. Otherwise, run \`drydock token create\` on a server, and start the agent once with that token: \`drydock agent --server ${httpsUrl(server)} --token-file FILE\`. The node keeps its name and its pods`,
    { cause },
  );
}
