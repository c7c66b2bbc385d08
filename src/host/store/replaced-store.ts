/** Lets commands check for the mark of etcd/storage/replaced-marker.ts before they open a store. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { clusterReplacedReason } from '../../etcd/membership/replaced-clusters.ts';
import { replacedMarkerFile } from '../../etcd/storage/replaced-marker.ts';

export function isReplacedStore(directory: string): boolean {
  return existsSync(join(directory, replacedMarkerFile));
}

/** @throws UserError if the store in `directory` is marked */
export function rejectReplacedStore(directory: string): void {
  if (isReplacedStore(directory)) throw new UserError(`cannot use ${directory}: ${clusterReplacedReason}`);
}
