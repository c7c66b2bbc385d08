/** Decides whether a restore or a recovery may replace a cluster. */

import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { probePeer, type PeerProbe } from '../backup/peer-probe.ts';
import type { Risk } from './guard.ts';

export interface KnownServer {
  readonly name: string;
  readonly peerAddress: Address;
}

export type Surveyed<Server extends KnownServer = KnownServer> = Server & { readonly probe: PeerProbe };

/** Queries all servers at once. `platform` needs the certificate of a server. */
export function surveyServers<Server extends KnownServer>(
  platform: Platform,
  servers: readonly Server[],
): Promise<readonly Surveyed<Server>[]> {
  return Promise.all(
    servers.map(async (server) => ({ ...server, probe: await probePeer(platform, server.peerAddress) })),
  );
}

/** The replacement would stop a running server, or leave it as a second cluster. `remedy` applies to such a server. */
export function findRunningRisk(servers: readonly Surveyed[], remedy: string): Risk | undefined {
  const running = servers.filter(({ probe }) => probe.state === 'up');
  if (running.length > 0)
    return { cause: `${subjectOf(running, 'is', 'are')} running, and may have newer writes`, remedy };
  for (const { name, probe } of servers)
    if (probe.state === 'unverified') return { cause: `${name} may be running (${probe.problem})`, remedy };
  return undefined;
}

/**
 * A quorum that does not respond at all may be serving clients behind a network fault. `voterCount` includes the
 * voters that were not surveyed.
 */
export function findSilentQuorumRisk(
  voters: readonly Surveyed[],
  remedy: string,
  voterCount = voters.length,
): Risk | undefined {
  const silent = voters.filter(({ probe }) => probe.state === 'silent');
  if (silent.length <= voterCount / 2) return undefined;
  return {
    cause: `${subjectOf(silent, 'does', 'do')} not respond, so the cluster may still be running behind a network fault`,
    remedy,
  };
}

function subjectOf(servers: readonly KnownServer[], singular: string, plural: string): string {
  const names = [...new Set(servers.map(({ name }) => name))].toSorted();
  return `${names.join(', ')} ${names.length === 1 ? singular : plural}`;
}
