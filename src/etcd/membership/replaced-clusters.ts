/**
 * The IDs of the clusters that this one has replaced, through a restore or a recovery from lost quorum. Their
 * members still have valid certificates, and a majority of them could serve stale data next to this cluster.
 * They are therefore stopped as soon as they connect to any member.
 */

import { encodeUtf8 } from '../../base/bytes.ts';
import type { Backend, BackendReader } from '../../mvcc/backend.ts';
import { MemberRemovedError } from '../storage/data-directory.ts';

const prefix = 'replaced/';

/** The reason that such a member receives. It includes the remedy, because the member only prints it. */
export const clusterReplacedReason =
  "the cluster was restored or recovered on another server, so this server's data is obsolete: move its data " +
  'directory away, and join again with the command that `drydock token create --server` prints there';

/** The same for a member of `drydock etcd`. */
export const forcedReason =
  'a new cluster was forced on another member, so this one was removed from the cluster and its data is obsolete: ' +
  'add it again with `etcdctl member add`, and start it with a new data directory';

/** Reports that another cluster has taken the place of this member's. */
export class ClusterReplacedError extends MemberRemovedError {}

/** Only the member of a `drydock server` has a peer group. */
export function replacedReasonOf({ peerGroup }: { readonly peerGroup?: string | undefined }): string {
  return peerGroup === undefined ? forcedReason : clusterReplacedReason;
}

/** Returns the error for the reason with which a peer has rejected this member permanently. */
export function removalErrorOf(reason: string): MemberRemovedError {
  const isReplaced = reason === clusterReplacedReason || reason === forcedReason;
  return isReplaced ? new ClusterReplacedError(reason) : new MemberRemovedError(reason);
}

export function markReplaced(backend: Backend, clusterId: string): void {
  backend.setValue(prefix + clusterId, encodeUtf8('1'));
}

export function readReplaced(backend: BackendReader): ReadonlySet<string> {
  return new Set(Array.from(backend.values(prefix), ([name]) => name.slice(prefix.length)));
}
