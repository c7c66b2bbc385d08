/**
 * The IDs of the clusters that this one has replaced, through a restore or a recovery from lost quorum. Their
 * members still have valid certificates, and a majority of them could serve stale data next to this cluster.
 * They are therefore stopped as soon as they connect to any member.
 */

import { encodeUtf8 } from '../../base/bytes.ts';
import type { Backend, BackendReader } from '../../mvcc/backend.ts';

const prefix = 'replaced/';

/** The reason that such a member receives. It includes the remedy, because the member only prints it. */
export const clusterReplacedReason =
  "the cluster was restored or recovered on another server, so this server's data is obsolete: move its data " +
  'directory away, and join again with the command that `drydock token create --server` prints there';

export function markReplaced(backend: Backend, clusterId: string): void {
  backend.setValue(prefix + clusterId, encodeUtf8('1'));
}

export function readReplaced(backend: BackendReader): ReadonlySet<string> {
  return new Set(Array.from(backend.values(prefix), ([name]) => name.slice(prefix.length)));
}
