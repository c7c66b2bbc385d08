import type { Backends } from '../../mvcc/backend.ts';
import { skipTo } from '../../mvcc/compaction.ts';
import { Store } from '../../mvcc/store.ts';
import type { Platform } from '../../platform/platform.ts';
import {
  checkCluster,
  initialMemberIdentity,
  initialMembersOf,
  type ClusterConfig,
} from '../membership/cluster.ts';
import { segmentBytesDefault } from '../member/options.ts';
import { DurableLog } from './durable-log.ts';
import { restoreSnapshotFile } from './snapshot-file.ts';

/** Matches the backend values that describe the old cluster rather than its data. */
const oldCluster = /^(applied$|member\/|removed\/|cluster\/|alarm\/)/;

/**
 * Creates the data directory of an initial member of a new cluster from a snapshot file (etcdutl snapshot
 * restore). The new membership comes from `cluster`. The old members and alarms are dropped.
 *
 * @throws SnapshotFileError, DiskError, WalError
 */
export async function restoreDataDirectory(
  platform: Platform,
  backends: Backends,
  file: Uint8Array,
  options: {
    readonly directory: string;
    readonly name: string;
    readonly cluster: ClusterConfig;
    /**
     * Maps the snapshot's revision to the one to continue from. Earlier revisions are compacted. Defaults to
     * no change.
     */
    readonly bump?: (revision: number) => number;
  },
): Promise<{ readonly records: number }> {
  const { cluster, directory, name } = options;
  checkCluster(cluster, name);
  const { log, backend } = await DurableLog.open(platform, backends, {
    directory,
    segmentBytes: segmentBytesDefault,
    identity: initialMemberIdentity(cluster, name),
    initialMembers: initialMembersOf(cluster),
  });
  try {
    const restored = restoreSnapshotFile(file, backend, (value) => !oldCluster.test(value));
    if (options.bump !== undefined) skipTo(backend, options.bump(new Store(backend).revision));
    await backend.flush();
    return restored;
  } finally {
    await backend.close();
    await log.close();
  }
}
