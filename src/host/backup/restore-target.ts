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
  readonly servers: readonly KnownServer[];
  readonly entries: ApiAccess['entries'];
  readonly copyOf: OriginalCluster | undefined;
}

export interface SavedCluster extends RecordedCluster {
  /** The IDs of the stores that the snapshot's store has replaced. */
  readonly replacedIds: ReadonlySet<string>;
}

/** The cluster of the stopped server on this host. Its `servers` do not include that server. */
export interface OwnCluster extends RecordedCluster {
  /** The peer address of that server before the restore. */
  readonly peerAddress: Address | undefined;
  /** Whether its log has other members. Undefined if the log is missing or damaged. */
  readonly hasPeers: boolean | undefined;
  /** Whether it has stopped because a restore or a recovery on another host replaced its cluster. */
  readonly isReplaced: boolean;
}

export interface RestoreTarget {
  /** Set if the result is a copy. */
  readonly copyOf: OriginalCluster | undefined;
  /** The IDs of the stores whose members must stop when they reach the restored server. */
  readonly replacedIds: readonly string[];
  /** The other servers of the replaced cluster, which may hold writes that the snapshot lacks. */
  readonly servers: readonly KnownServer[];
  /** Whether such servers exist even if `servers` names none. */
  readonly hasOtherServers: boolean;
  /** The other recorded addresses, including this host's. They matter only if a server is running there. */
  readonly formerServers: readonly KnownServer[];
  /** Whether this host has no server of the cluster. */
  readonly isEmptyHost: boolean;
  /** The virtual IP and the names that the result takes over. */
  readonly addresses: readonly Address[];
}

/**
 * `own` is the cluster of the stopped server on this host, if it has the snapshot's keys. A restore in the place of one
 * of the original's servers cannot be a copy, because the original's agents would connect to it.
 */
export function chooseRestoreTarget(
  config: ServerConfig,
  saved: SavedCluster,
  own: OwnCluster | undefined,
  isReplacement: boolean,
): RestoreTarget {
  const original = saved.copyOf ?? {
    ...(saved.id !== undefined && { id: saved.id }),
    servers: saved.servers,
  };
  const self = config.members.find(({ name }) => name === config.name)?.peerAddress;
  const hasOwnAddress = ({ name, peerAddress }: KnownServer): boolean =>
    isDeepStrictEqual(peerAddress, self) ||
    isDeepStrictEqual({ host: peerAddress.host, port: saved.entries[name]?.port }, config.apiListen);
  const isOriginal = own === undefined ? original.servers.some(hasOwnAddress) : own.copyOf === undefined;
  const defined = (...ids: readonly (string | undefined)[]) => ids.filter((id) => id !== undefined);
  const facts = {
    hasOtherServers: own?.hasPeers === true || own?.isReplaced === true,
    isEmptyHost: own === undefined,
  };
  // The only member of a store knows of all changes of its membership, unless another store has replaced it.
  const isAlone = own?.hasPeers === false && !defined(own.id).some((id) => saved.replacedIds.has(id));
  if (!isReplacement && !isOriginal) {
    const servers = own === undefined || isAlone ? [] : distinct(own.servers, []);
    const replacedIds = defined(own?.id);
    return { copyOf: original, replacedIds, servers, ...facts, formerServers: [], addresses: [] };
  }
  const recorded = [
    ...(own?.servers ?? []),
    ...saved.servers,
    ...original.servers,
    ...(own?.copyOf?.servers ?? []),
  ];
  // On an empty host, the server that had this host's address has lost its data.
  const ownAddresses =
    own === undefined ? recorded.filter(hasOwnAddress).map((each) => each.peerAddress) : [own.peerAddress];
  const servers = isAlone && isOriginal ? [] : distinct(recorded, ownAddresses);
  return {
    copyOf: undefined,
    replacedIds: defined(own?.id, own?.copyOf?.id, saved.id, original.id),
    servers,
    ...facts,
    formerServers: distinct(
      recorded,
      servers.map((each) => each.peerAddress),
    ),
    addresses: addressesOf({ ...saved.entries, ...own?.entries }),
  };
}

/** Returns the first server at each peer address, apart from the addresses in `excluded`. */
function distinct(
  servers: readonly KnownServer[],
  excluded: readonly (Address | undefined)[],
): readonly KnownServer[] {
  return servers.filter(
    ({ peerAddress }, i) =>
      ![...excluded, ...servers.slice(0, i).map((each) => each.peerAddress)].some((address) =>
        isDeepStrictEqual(address, peerAddress),
      ),
  );
}

function addressesOf(entries: ApiAccess['entries']): readonly Address[] {
  const access = { entries, members: [] };
  const hosts = [virtualIpOf(access), ...sharedNamesOf(access)].filter((host) => host !== undefined);
  const ports = new Set(Object.values(entries).map(({ port }) => port));
  return hosts.flatMap((host) => [...ports].map((port) => ({ host, port })));
}
