import { ApiError } from '../../api/meta/status.ts';
import type { MemberStatusResponse } from '../../api/meta/store-members.ts';
import { compareStrings } from '../../base/order.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { MemberStatus } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { formatAddress } from '../address.ts';
import { findApiServers } from '../api-servers.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import type { ServerSettings } from '../settings.ts';
import type { PeerContact, StoreMembership } from './store.ts';

/** A server that takes longer is reported as unreachable. */
const timeoutMillis = 2000;

/**
 * Returns the status of the store member behind an API server, or undefined if the server does not report it.
 */
export async function fetchMemberStatus(
  platform: Platform,
  server: Address,
): Promise<MemberStatus | undefined> {
  const response = await tryHttpGet(platform, server, '/debug/store', { tls: 'mutual', timeoutMillis });
  return response?.status === 200 ? (JSON.parse(response.text) as MemberStatus) : undefined;
}

/** Returns the status of all servers' members: the configured ones and those that joined later. */
export async function fetchMemberStatuses(
  platform: Platform,
  { name, members, apiServers, apiListen }: ServerSettings,
  client: ApiClient,
  membership: StoreMembership,
): Promise<readonly MemberStatusResponse[]> {
  const own = members.findIndex((member) => member.name === name);
  const servers = new Map(apiServers.map((server) => [formatAddress(server), server]));
  const [advertised, peers] = await Promise.all([
    advertisedServers(client),
    knownPeers(platform, membership),
  ]);
  for (const server of advertised) servers.set(formatAddress(server), server);
  // A server that is down or hangs stops advertising itself, but is still a member.
  const absentNames = new Map<string, string>();
  for (const { host, name: peer } of peers) {
    if (host === '' || [...servers.values()].some((server) => server.host === host)) continue;
    const server = { host, port: apiListen.port };
    servers.set(formatAddress(server), server);
    absentNames.set(formatAddress(server), peer);
  }
  const statuses = await Promise.all(
    [...servers].map(async ([address, server], i) => {
      const status = await fetchMemberStatus(platform, server);
      // Servers that bootstrapped the cluster together know each other's names, even if one does not respond.
      const configuredName =
        apiServers.length === members.length && i < members.length
          ? members[(own + i) % members.length]?.name
          : undefined;
      return { name: status?.name ?? absentNames.get(address) ?? configuredName ?? address, address, status };
    }),
  );
  return statuses.toSorted((a, b) => compareStrings(a.name, b.name));
}

/** Returns the other voters by this member's own state, which needs no quorum. Returns none if the member hangs. */
async function knownPeers({ clock }: Platform, membership: StoreMembership): Promise<readonly PeerContact[]> {
  const done = new AbortController();
  try {
    return await Promise.race([
      membership.contacts().then(({ peers }) => peers),
      clock.sleep(timeoutMillis, done.signal).then(() => []),
    ]);
  } catch (error) {
    if (error instanceof EtcdError) return [];
    throw error;
  } finally {
    done.abort();
  }
}

async function advertisedServers(client: ApiClient): Promise<readonly Address[]> {
  try {
    return (await findApiServers(client)) ?? [];
  } catch (error) {
    // Without a quorum the endpoints cannot be read, but that is when the members' status is most needed.
    if (error instanceof ApiError || error instanceof NetworkError) return [];
    throw error;
  }
}
