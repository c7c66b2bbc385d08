import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { mapOf, textOf } from '../../api/formats/json.ts';
import { readAll } from '../../client/server-pool.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { UserError } from '../../base/user-error.ts';
import { httpsUrl } from '../address.ts';
import { bearerHeader, tokenRejectedError, type DiscoveredCluster } from './discovery.ts';
import { joinPath, type JoinResponse, type JoinRequest, type PeersResponse } from './join-service.ts';
import { oldestPeerHeader, oldestPeerRelease } from './oldest-peer.ts';
import type { JoinToken } from './join-token.ts';

/** How long to retry. Servers join one at a time, and only while all voters are up. */
const joinTimeoutMillis = 60_000;
const retryMillis = 100;

/**
 * Asks the cluster to add this host as a server, and returns the cluster's settings and keys.
 *
 * @throws UserError
 */
export async function requestJoin(
  cluster: DiscoveredCluster,
  token: JoinToken,
  joinRequest: JoinRequest,
): Promise<JoinResponse> {
  return (await post(cluster, token, joinRequest)) as JoinResponse;
}

/** Returns the peer addresses of the running voters, and changes nothing. @throws UserError */
export async function requestPeers(
  cluster: DiscoveredCluster,
  token: JoinToken,
): Promise<readonly Address[]> {
  return ((await post(cluster, token, { listPeers: true })) as PeersResponse).peers;
}

async function post(
  { platform, server }: DiscoveredCluster,
  token: JoinToken,
  body: unknown,
): Promise<unknown> {
  const request = {
    method: 'POST',
    path: joinPath,
    headers: {
      authorization: bearerHeader(token),
      'content-type': 'application/json',
      [oldestPeerHeader]: oldestPeerRelease,
    },
    body: encodeUtf8(JSON.stringify(body)),
  };
  const deadlineMillis = platform.clock.monotonicMillis() + joinTimeoutMillis;
  let loggedProblem = '';
  for (;;) {
    let problem: string;
    try {
      const response = await platform.network.http.request(server, request, {
        tls: 'unnamed',
        timeoutMillis: 10_000,
      });
      const text = decodeUtf8(await readAll(response));
      if (response.status === 200) return JSON.parse(text);
      if (response.status === 401) throw tokenRejectedError(server, token);
      if (response.status === 403) {
        throw new UserError(
          `the token ${token.id} is valid for agents only: create a server token with \`drydock token create --server\` on a server`,
        );
      }
      problem = text.startsWith('{') ? textOf(mapOf(JSON.parse(text))['message']) : text;
      if (response.status !== 503)
        throw new UserError(`${httpsUrl(server)} rejected the join request: ${problem}`);
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      problem = error.message;
    }
    if (platform.clock.monotonicMillis() > deadlineMillis) {
      throw new UserError(
        `failed to join within ${joinTimeoutMillis / 1000} s (${problem}): run \`drydock status\` on a server to check that all servers are up, and remove any that is permanently lost with \`drydock server remove\``,
      );
    }
    if (problem !== loggedProblem) platform.logger.info('waiting to join the cluster', { reason: problem });
    loggedProblem = problem;
    await platform.clock.sleep(retryMillis);
  }
}
