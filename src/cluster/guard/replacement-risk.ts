/**
 * Decides whether a restore or a recovery may replace a cluster. Any other server may hold an acknowledged write that
 * the result lacks, even a learner or a minority. So each of them must be accounted for: a running one is never
 * accepted, and a stopped or silent one only with the operator's confirmation.
 */

import { peerOf } from '../../etcd/membership/cluster.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { probePeer, type PeerProbe } from '../backup/peer-probe.ts';
import { serverNameOf } from '../server/store.ts';
import type { Risk } from './guard.ts';

export interface KnownServer {
  readonly name: string;
  readonly peerAddress: Address;
}

export type Surveyed<Server extends KnownServer = KnownServer> = Server & { readonly probe: PeerProbe };

/** Returns the server of a store member, or none if its peer URL is invalid. */
export function knownServerOf(member: ClusterMember): readonly KnownServer[] {
  const peerAddress = peerOf(member)?.address;
  return peerAddress === undefined ? [] : [{ name: serverNameOf(member), peerAddress }];
}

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

/** A stopped server on a live host still has its data, which the replacement would discard. */
export function findStoppedRisk(servers: readonly Surveyed[], remedy: string): Risk | undefined {
  const stopped = servers.filter(({ probe }) => probe.state === 'stopped');
  if (stopped.length === 0) return undefined;
  return { cause: `${subjectOf(stopped, 'is', 'are')} stopped, and may hold newer writes`, remedy };
}

/** A server whose host does not respond at all may only be cut off. */
export function findSilentRisk(servers: readonly Surveyed[], remedy: string): Risk | undefined {
  const silent = servers.filter(({ probe }) => probe.state === 'silent');
  if (silent.length === 0) return undefined;
  return {
    cause: `${subjectOf(silent, 'does', 'do')} not respond, so the cluster may still be running behind a network fault, with newer writes`,
    remedy,
  };
}

/**
 * Returns why a restore needs `--replace`. `servers` are the other servers, of which none is running. On a copy, that
 * flag would replace the original, so it is not offered.
 */
export function findRestoreLossRisk(
  servers: readonly Surveyed[],
  { hasOtherServers, isCopy }: { readonly hasOtherServers: boolean; readonly isCopy: boolean },
): Risk | undefined {
  const discard = isCopy
    ? 'To restore this copy again, first remove its other servers'
    : 'To discard the writes since the snapshot, add --replace on one server only';
  const unnamed = {
    cause: 'the cluster has another server, which may hold newer writes',
    remedy: `To lose nothing, start all servers. ${discard}`,
  };
  return (
    findStoppedRisk(servers, `To lose nothing, start them. ${discard}`) ??
    findSilentRisk(servers, `Check those hosts. ${discard}`) ??
    (hasOtherServers ? unnamed : undefined)
  );
}

function subjectOf(servers: readonly KnownServer[], singular: string, plural: string): string {
  const names = [...new Set(servers.map(({ name }) => name))].toSorted();
  return `${names.join(', ')} ${names.length === 1 ? singular : plural}`;
}
