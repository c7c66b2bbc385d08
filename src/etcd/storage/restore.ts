import type { Backends } from '../../mvcc/backend.ts';
import { skipTo } from '../../mvcc/compaction.ts';
import type { Store } from '../../mvcc/store.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Entry } from '../../raft/types.ts';
import { apply } from '../member/applier.ts';
import { segmentBytesDefault } from '../member/options.ts';
import { decodeProposal } from '../member/proposal-codec.ts';
import {
  checkCluster,
  initialMemberIdentity,
  initialMembersOf,
  type ClusterConfig,
} from '../membership/cluster.ts';
import { markReplaced } from '../membership/replaced-clusters.ts';
import { DurableLog } from './durable-log.ts';
import { loadEntries, type SnapshotEntry } from './snapshot-parser.ts';
import { StateMachine } from './state-machine.ts';

/** Matches the backend values that describe the old cluster rather than its data. */
const oldClusterValues = /^(applied$|member\/|removed\/|cluster\/)/;
/** The requests that change those values. */
const oldClusterRequests = new Set(['member-attributes', 'member-update', 'cluster-version', 'downgrade']);
const alarmPrefix = 'alarm/';

/** The state from which a new cluster starts. */
export interface RestoreSource {
  /** The entries of a snapshot, in batches. */
  readonly batches: AsyncIterable<readonly SnapshotEntry[]> | Iterable<readonly SnapshotEntry[]>;
  /** Log entries to apply after the snapshot. Membership changes among them are ignored. */
  readonly log?: readonly Entry[];
  /** The IDs of the clusters that the new one replaces. Their members are stopped if they connect. */
  readonly replacedClusters?: readonly string[];
  /** Changes the restored keys. */
  readonly edit?: (store: Store) => void;
}

/**
 * Creates the data directory of an initial member of a new cluster from a snapshot (etcdutl snapshot restore).
 * The new membership comes from `cluster`. The old members and alarms are dropped.
 *
 * @throws DiskError, WalError, or the error of `source.batches`
 */
export async function restoreDataDirectory(
  platform: Platform,
  backends: Backends,
  source: RestoreSource,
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
    for await (const batch of source.batches) {
      loadEntries(
        batch.filter((entry) => !('name' in entry && oldClusterValues.test(entry.name))),
        backend,
      );
      await backend.drained();
    }
    const state = new StateMachine(backend);
    for (const entry of source.log ?? []) applyData(state, entry);
    // Alarms are dropped only now, because they decide whether the log's writes take effect.
    for (const [alarm] of backend.values(alarmPrefix)) backend.setValue(alarm, undefined);
    source.edit?.(state.store);
    for (const clusterId of source.replacedClusters ?? []) markReplaced(backend, clusterId);
    if (options.bump !== undefined) skipTo(backend, options.bump(state.store.revision));
    backend.commit();
    await backend.flush();
    return { records: backend.recordCount };
  } finally {
    await backend.close();
    await log.close();
  }
}

function applyData(state: StateMachine, entry: Entry): void {
  if (entry.type !== 'normal' || entry.data.length === 0) return;
  const { request, auth } = decodeProposal(entry.data);
  if (!oldClusterRequests.has(request.type)) apply(state, request, auth, entry);
}
