/**
 * Decides what a restore replaces. The result either takes the place of the snapshot's cluster, or is a copy of it.
 *
 * A copy has the keys of its original, so the two would trust each other. It therefore holds no virtual IP, names only
 * its own servers in its kubeconfig, reaches only the nodes that connect to it, and never stops the original's servers.
 */

import { isDeepStrictEqual } from 'node:util';

import type { KnownServer } from '../../cluster/guard/replacement-risk.ts';
import type { OriginalCluster } from '../../cluster/settings.ts';
import type { Address } from '../../platform/network.ts';
import { sharedNamesOf, virtualIpOf, type ApiAccess } from '../server/api-access/api-access.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';

/** What a snapshot or a server's directory records about its cluster. */
export interface RecordedCluster {
  /** The ID of its store. Undefined if it is not recorded. */
  readonly id: string | undefined;
  readonly voters: readonly KnownServer[];
  readonly entries: ApiAccess['entries'];
  readonly copyOf: OriginalCluster | undefined;
}

export interface RestoreTarget {
  /** Set if the result is a copy. */
  readonly copyOf: OriginalCluster | undefined;
  /** The IDs of the stores whose members must stop when they reach the restored server. */
  readonly replacedIds: readonly string[];
  /** The servers of the replaced cluster, by the latest record. */
  readonly voters: readonly KnownServer[];
  /** The servers that only earlier records name. */
  readonly formerServers: readonly KnownServer[];
  /** The virtual IP and the names that the result takes over. */
  readonly addresses: readonly Address[];
}

/**
 * `own` is the cluster of the stopped server on this host, if it has the snapshot's keys. A restore in the place of one
 * of the original's servers cannot be a copy, because the original's agents would connect to it.
 */
export function chooseRestoreTarget(
  config: ServerConfig,
  saved: RecordedCluster,
  own: RecordedCluster | undefined,
  isReplacement: boolean,
): RestoreTarget {
  const original = saved.copyOf ?? { ...(saved.id !== undefined && { id: saved.id }), servers: saved.voters };
  const self = config.members.find(({ name }) => name === config.name)?.peerAddress;
  const hasOwnAddress = ({ name, peerAddress }: KnownServer): boolean =>
    isDeepStrictEqual(peerAddress, self) ||
    isDeepStrictEqual({ host: peerAddress.host, port: saved.entries[name]?.port }, config.apiListen);
  const isOriginal = own === undefined ? original.servers.some(hasOwnAddress) : own.copyOf === undefined;
  const defined = (...ids: readonly (string | undefined)[]) => ids.filter((id) => id !== undefined);
  if (!isReplacement && !isOriginal) {
    const voters = own?.voters ?? [];
    return { copyOf: original, replacedIds: defined(own?.id), voters, formerServers: [], addresses: [] };
  }
  const voters = own?.voters ?? original.servers;
  const recorded = [...saved.voters, ...original.servers, ...(own?.copyOf?.servers ?? [])];
  const isListed = (servers: readonly KnownServer[], { peerAddress }: KnownServer): boolean =>
    servers.some((server) => isDeepStrictEqual(server.peerAddress, peerAddress));
  return {
    copyOf: undefined,
    replacedIds: defined(own?.id, own?.copyOf?.id, saved.id, original.id),
    voters,
    formerServers: recorded.filter((server, i) => !isListed([...voters, ...recorded.slice(0, i)], server)),
    addresses: addressesOf({ ...saved.entries, ...own?.entries }),
  };
}

function addressesOf(entries: ApiAccess['entries']): readonly Address[] {
  const access = { entries, members: [] };
  const hosts = [virtualIpOf(access), ...sharedNamesOf(access)].filter((host) => host !== undefined);
  const ports = new Set(Object.values(entries).map(({ port }) => port));
  return hosts.flatMap((host) => [...ports].map((port) => ({ host, port })));
}
