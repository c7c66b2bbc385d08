/**
 * Records that a member's cluster was replaced by a restore or a recovery. The member then never starts again,
 * so that it cannot form a quorum with other old members while the new cluster is unreachable.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { clusterReplacedReason } from '../../etcd/membership/replaced-clusters.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';

const markerFile = 'cluster-replaced';

/** Marks the store in `directory` if its member has stopped with `failure` because the cluster was replaced. */
export function recordIfReplaced(directory: string, failure: string): void {
  if (failure === clusterReplacedReason) writeFileAtomically(join(directory, markerFile), `${failure}\n`);
}

export function isReplacedStore(directory: string): boolean {
  return existsSync(join(directory, markerFile));
}

/** @throws UserError if the store in `directory` is marked */
export function rejectReplacedStore(directory: string): void {
  if (isReplacedStore(directory)) throw new UserError(`cannot use ${directory}: ${clusterReplacedReason}`);
}
