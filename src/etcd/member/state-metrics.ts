import { noMember } from '../../raft/types.ts';
import type { MemberId } from '../../raft/types.ts';
import type { EtcdServer } from './etcd-server.ts';
import type { Metrics } from '../../base/metrics.ts';
import type { MemberObserver } from './observer.ts';

/** Registers a member's state as metrics under etcd's names. The values are read only when scraped. */
export function addMemberMetrics(
  metrics: Metrics,
  member: EtcdServer & {
    readonly pendingProposals?: number;
    readonly installing?: boolean;
    addMetrics?(metrics: Metrics): void;
  },
): void {
  member.addMetrics?.(metrics);
  const one = (): number => 1;
  const flag = (value: boolean): number => (value ? 1 : 0);
  const gauge = metrics.gauge.bind(metrics);
  const minor = (version: string): string => version.split('.').slice(0, 2).join('.');

  gauge(
    'etcd_cluster_version',
    "Which version is running. 1 for 'cluster_version' label with current cluster version",
    () => (member.clusterVersion === undefined ? undefined : 1),
    () => ({ cluster_version: minor(member.clusterVersion ?? '') }),
  );
  gauge(
    'etcd_server_version',
    "Which version is running. 1 for 'server_version' label with current version.",
    one,
    () => ({ server_version: member.release }),
  );
  gauge(
    'etcd_server_id',
    "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
    one,
    () => ({ server_id: member.id }),
  );
  gauge('etcd_server_has_leader', 'Whether or not a leader exists. 1 is existence, 0 is not.', () =>
    flag(member.leader !== noMember),
  );
  gauge('etcd_server_is_leader', 'Whether or not this member is a leader. 1 if is, 0 otherwise.', () =>
    flag(member.leading),
  );
  gauge('etcd_server_is_learner', 'Whether or not this member is a learner. 1 if is, 0 otherwise.', () =>
    flag(member.learner),
  );
  gauge(
    'etcd_server_proposals_applied_total',
    'The total number of consensus proposals applied.',
    () => member.applied,
  );
  gauge(
    'etcd_server_proposals_committed_total',
    'The total number of consensus proposals committed.',
    () => member.committed,
  );
  gauge(
    'etcd_server_proposals_pending',
    'The current number of pending proposals to commit.',
    () => member.pendingProposals,
  );
  gauge(
    'etcd_server_snapshot_apply_in_progress_total',
    '1 if the server is applying the incoming snapshot. 0 if none.',
    () => flag(member.installing === true),
  );
  gauge(
    'etcd_server_quota_backend_bytes',
    'Current backend storage quota size in bytes.',
    () => member.quotaBytes,
  );
  gauge(
    'drydock_store_nospace_alarm',
    '1 if the NOSPACE alarm is raised, so that writes are rejected. 0 if not.',
    () => flag(member.alarms().some(({ alarm }) => alarm === 'nospace')),
  );
  gauge(
    'drydock_store_corrupt_alarm',
    '1 if the CORRUPT alarm is raised, so that requests for keys are rejected. 0 if not.',
    () => flag(member.alarms().some(({ alarm }) => alarm === 'corrupt')),
  );
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'Total size of the underlying database physically allocated in bytes.',
    () => member.dbSizeBytes,
  );
  gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'Total size of the underlying database logically in use in bytes.',
    () => member.dbSizeInUseBytes,
  );
  gauge('etcd_debugging_mvcc_keys_total', 'Total number of keys.', () => member.store.keyCount);
  gauge(
    'etcd_debugging_mvcc_current_revision',
    'The current revision of store.',
    () => member.store.revision,
  );
  gauge(
    'etcd_debugging_mvcc_compact_revision',
    'The revision of the last compaction in store.',
    () => member.store.compactRevision,
  );
  gauge('etcd_debugging_mvcc_watcher_total', 'Total number of watchers.', () => member.store.watcherCount);
  gauge(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Total number of unsynced slow watchers.',
    () => member.store.slowWatcherCount,
  );
  // Installing a snapshot replaces the store and resets these counters. Prometheus treats that as a restart.
  const totals = [
    ['etcd_mvcc_range_total', 'Total number of ranges seen by this member.', 'ranges'],
    ['etcd_debugging_mvcc_range_total', 'Total number of ranges seen by this member.', 'ranges'],
    ['etcd_mvcc_put_total', 'Total number of puts seen by this member.', 'puts'],
    ['etcd_mvcc_delete_total', 'Total number of deletes seen by this member.', 'deletes'],
    ['etcd_mvcc_txn_total', 'Total number of txns seen by this member.', 'txns'],
  ] as const;
  for (const [name, help, field] of totals) metrics.counterFunc(name, help, () => member.store.totals[field]);
  gauge(
    'etcd_debugging_mvcc_total_put_size_in_bytes',
    'The total size of put kv pairs seen by this member.',
    () => member.store.totals.putBytes,
  );
  gauge('etcd_debugging_auth_revision', 'The current revision of auth store.', () => member.auth.revision);
}

/** Returns an observer that counts leader changes and forwards all events to `other`. */
export function countLeaderChanges(metrics: Metrics, other: MemberObserver | undefined): MemberObserver {
  const seen = metrics.counter('etcd_server_leader_changes_seen_total', 'The number of leader changes seen.');
  let last: MemberId = noMember;
  const traced = other?.traced;
  return {
    opened: (...args) => other?.opened(...args),
    roleChanged: (member, role, term, leader) => {
      // As in etcd, losing the leader does not count as a change.
      if (leader !== noMember && leader !== last) seen.add();
      last = leader;
      other?.roleChanged(member, role, term, leader);
    },
    saved: (...args) => other?.saved(...args),
    applied: (...args) => other?.applied(...args),
    installed: (...args) => other?.installed(...args),
    sent: (...args) => other?.sent?.(...args),
    ...(traced === undefined ? {} : { traced: (...args) => traced.call(other, ...args) }),
  };
}
