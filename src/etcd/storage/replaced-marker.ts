/**
 * Records that a member's cluster was replaced. The member then never starts again, so that it cannot serve its data
 * or form a quorum with other old members while the new cluster is unreachable.
 */

import type { Platform } from '../../platform/platform.ts';
import { ClusterReplacedError } from '../membership/replaced-clusters.ts';

export const replacedMarkerFile = 'cluster-replaced';

/** Marks `directory` if its member has stopped with a ClusterReplacedError. A failure of the disk is only logged. */
export async function markIfReplaced(
  { disk, logger }: Platform,
  directory: string,
  error: unknown,
): Promise<void> {
  if (!(error instanceof ClusterReplacedError)) return;
  const path = `${directory}/${replacedMarkerFile}`;
  try {
    if (!(await disk.exists(path))) await (await disk.open(path, 'create')).close();
    await disk.syncDirectory(directory);
  } catch (cause) {
    logger.error('failed to mark the data directory as replaced', { path, error: String(cause) });
  }
}

/** @throws ClusterReplacedError with `reason` if `directory` is marked */
export async function rejectIfMarked({ disk }: Platform, directory: string, reason: string): Promise<void> {
  const path = `${directory}/${replacedMarkerFile}`;
  if (await disk.exists(path))
    throw new ClusterReplacedError(
      `cannot use ${directory}: ${reason}. If the new cluster is lost too, delete ${path} to use this data`,
    );
}
