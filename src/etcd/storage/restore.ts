import { must } from '../../base/assert.ts';
import { successionName } from '../../migrations/store-directory.ts';
import type { Backends } from '../../mvcc/backend.ts';
import { skipTo } from '../../mvcc/compaction.ts';
import { encodeMark, revisionMarks } from '../../mvcc/revision-marks.ts';
import type { Store } from '../../mvcc/store.ts';
import type { Address } from '../../platform/network.ts';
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
import { writeOrigin } from '../membership/history.ts';
import { markReplaced } from '../membership/replaced-clusters.ts';
import { decodeSuccession, writeSuccession, type Succession } from '../membership/succession.ts';
import type { LoggedRequest } from '../migration/raft-requests.ts';
import { removeApplied, writeApplied } from './applied-state.ts';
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
  /** The requests to apply after the snapshot. Changes of the cluster among them are ignored. */
  readonly requests?: readonly LoggedRequest[];
  /** Called before each of `requests` is applied. It throws to end the restore. */
  readonly checkRequest?: (logged: LoggedRequest, state: StateMachine) => void;
  /** The IDs of the clusters that the new one replaces. Their members are stopped if they connect. */
  readonly replacedClusters?: readonly string[];
  /** The peer addresses of their members, at which another successor may be running. */
  readonly formerPeers?: readonly Address[];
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
    /** Defaults to `wal` in `directory`. */
    readonly walDirectory?: string | undefined;
    readonly name: string;
    readonly cluster: ClusterConfig;
    /**
     * Maps the snapshot's revision to the one to continue from. Earlier revisions are compacted. Defaults to
     * no change.
     */
    readonly bump?: (revision: number) => number;
    /** Records the bump as etcdutl does, so that the hashes equal etcd's. Earlier releases ignore the mark. */
    readonly marksBump?: boolean;
  },
): Promise<{ readonly records: number }> {
  const { cluster, directory, walDirectory, name } = options;
  checkCluster(cluster, name);
  const identity = initialMemberIdentity(cluster, name);
  const { log, backend, applied } = await DurableLog.open(platform, backends, {
    directory,
    ...(walDirectory !== undefined && { walDirectory }),
    segmentBytes: segmentBytesDefault,
    identity,
    initialMembers: initialMembersOf(cluster),
  });
  try {
    // Otherwise a restore that is killed would leave a valid directory with a part of the data.
    removeApplied(backend);
    backend.commit();
    await backend.flush();
    let previous: Succession | undefined;
    for await (const batch of source.batches) {
      for (const entry of batch)
        if ('name' in entry && entry.name === successionName) previous = decodeSuccession(entry.content);
      loadEntries(
        batch.filter((entry) => !('name' in entry && oldClusterValues.test(entry.name))),
        backend,
      );
      await backend.drained();
    }
    writeApplied(backend, applied);
    const state = new StateMachine(backend);
    for (const logged of source.requests ?? []) {
      if (oldClusterRequests.has(logged.request.type)) continue;
      source.checkRequest?.(logged, state);
      apply(state, logged.request, logged.auth, applied);
    }
    // Alarms are dropped only now, because they decide whether the log's writes take effect.
    const alarms = [...backend.values(alarmPrefix)];
    for (const [alarm] of alarms) backend.setValue(alarm, undefined);
    source.edit?.(state.store);
    const { replacedClusters: predecessors = [], formerPeers = [] } = source;
    for (const clusterId of predecessors) markReplaced(backend, clusterId);
    if (predecessors.length > 0) {
      const createdAtMillis = Math.floor(platform.clock.wallMillis());
      const next = {
        id: identity.clusterId,
        predecessors,
        formerPeers,
        removed: [],
        index: applied.index,
        createdAtMillis,
      };
      // A copy does not replace the snapshot's cluster, so it does not compete with that one's rivals.
      writeSuccession(backend, next, previous && predecessors.includes(previous.id) ? previous : undefined);
    }
    const digest = cluster.members.length > 1 ? digestOf(state) : undefined;
    const revision = options.bump?.(state.store.revision) ?? state.store.revision;
    if (options.bump !== undefined) {
      if (options.marksBump === true) backend.setValue(revisionMarks.bumped, encodeMark(revision));
      skipTo(backend, revision);
    }
    if (digest !== undefined) writeOrigin(backend, `${digest} ${revision}`);
    backend.commit();
    await backend.flush();
    return { records: backend.recordCount };
  } finally {
    await backend.close();
    await log.close();
  }
}

function digestOf({ store, auth }: StateMachine): string {
  const hash = store.hash();
  return `${must(hash.ok ? hash.value : undefined)} ${store.leases().length} ${auth.revision}`;
}

/** Returns the requests in entries of drydock's own log. */
export function requestsOf(entries: readonly Entry[]): readonly LoggedRequest[] {
  return entries
    .filter(({ type, data }) => type === 'normal' && data.length > 0)
    .map(({ data }) => decodeProposal(data));
}
