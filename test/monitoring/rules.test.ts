import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';

import { requires } from '../requirements.ts';
import { findCachedTool } from '../tools.ts';

const rulesFile = join(import.meta.dirname, '../../monitoring/alerts.yml');
const minutes = 70;
const steady = (value) => `${value}x${minutes}`;
const rising = (perMinute) => `0+${perMinute}x${minutes}`;

/** A histogram whose observations are all below `fast` if healthy, and between `slow` and twice that otherwise. */
const latency = (name, labels, fast, slow) => ({
  [`${name}_bucket{${labels}, le="${fast}"}`]: [rising(60), steady(0)],
  [`${name}_bucket{${labels}, le="${slow}"}`]: [rising(60), steady(0)],
  [`${name}_bucket{${labels}, le="${2 * slow}"}`]: [rising(60)],
  [`${name}_bucket{${labels}, le="+Inf"}`]: [rising(60)],
});
const etcd = (instance = 'a') => `job="etcd", instance="${instance}"`;
const api = 'job="apiserver", instance="a"';

/** For each alert: series with their values when healthy and, if they differ, when only this alert must fire. */
const cases = {
  DrydockServerDown: { [`up{${api}}`]: [steady(1), steady(0)] },
  DrydockQuorumLost: {
    [`up{${etcd()}}`]: [steady(1)],
    [`etcd_server_has_leader{${etcd()}}`]: [steady(1), steady(0)],
  },
  DrydockStoreMemberIsolated: {
    [`etcd_server_has_leader{${etcd()}}`]: [steady(1)],
    [`etcd_server_has_leader{${etcd('b')}}`]: [steady(1), steady(0)],
  },
  DrydockServerNotScraped: {
    [`up{${etcd()}}`]: [steady(1)],
    [`etcd_server_has_leader{${etcd()}}`]: [steady(1)],
    [`etcd_network_active_peers{${etcd()}, Remote="b"}`]: [steady(0), steady(1)],
  },
  DrydockStoreLeaderChanges: {
    [`etcd_server_leader_changes_seen_total{${etcd()}}`]: [rising(0.1), rising(1)],
  },
  DrydockStoreProposalsFailing: {
    [`etcd_server_proposals_failed_total{${etcd()}}`]: [rising(1), rising(60)],
  },
  DrydockStoreFsyncSlow: latency('etcd_disk_wal_fsync_duration_seconds', etcd(), 0.256, 0.512),
  DrydockStoreCommitSlow: latency('etcd_disk_backend_commit_duration_seconds', etcd(), 0.512, 1.024),
  DrydockStorePeerSlow: latency('etcd_network_peer_round_trip_time_seconds', etcd(), 0.1024, 0.2048),
  DrydockStoreNearQuota: {
    [`etcd_server_quota_backend_bytes{${etcd()}}`]: [steady(100)],
    [`etcd_mvcc_db_total_size_in_use_in_bytes{${etcd()}}`]: [steady(79), steady(81)],
  },
  DrydockStoreFull: { drydock_store_nospace_alarm: [steady(0), steady(1)] },
  DrydockSnapshotFailed: { drydock_snapshot_last_attempt_failed: [steady(0), steady(1)] },
  // The test's clock starts at 0.
  DrydockSnapshotTooOld: {
    drydock_snapshot_last_success_timestamp_seconds: [steady(-23 * 3600), steady(-25 * 3600)],
  },
  DrydockAuditEventsLost: { [`apiserver_audit_error_total{${api}}`]: [steady(1), rising(1)] },
  DrydockApiErrors: {
    [`apiserver_request_total{${api}, code="404"}`]: [rising(100)],
    [`apiserver_request_total{${api}, code="503"}`]: [rising(1), rising(10)],
  },
  DrydockApiSlow: latency('apiserver_request_sli_duration_seconds', `${api}, scope="resource"`, 0.8, 1),
  DrydockApiRequestsRejected: {
    [`apiserver_flowcontrol_rejected_requests_total{${api}}`]: [steady(5), rising(1)],
  },
  DrydockWebhookFailing: {
    [`apiserver_admission_webhook_rejection_count{${api}, error_type="no_error"}`]: [rising(1)],
    [`apiserver_admission_webhook_rejection_count{${api}, error_type="calling_webhook_error"}`]: [
      steady(5),
      rising(1),
    ],
  },
  DrydockAggregatedApiDown: { [`aggregator_unavailable_apiservice{${api}}`]: [steady(0), steady(1)] },
  DrydockNoLeader: {
    'leader_election_master_status{name="kube-scheduler", instance="a"}': [steady(0)],
    'leader_election_master_status{name="kube-scheduler", instance="b"}': [steady(1), steady(0)],
  },
  DrydockPodsUnschedulable: {
    'scheduler_pending_pods{job="kube-scheduler", queue="gated"}': [steady(1)],
    'scheduler_pending_pods{job="kube-scheduler", queue="unschedulable"}': [steady(0), steady(1)],
  },
  DrydockControllerStuck: {
    'workqueue_longest_running_processor_seconds{job="kube-controller-manager"}': [steady(5), rising(60)],
  },
  DrydockKubeletDown: { 'up{job="kubelet", metrics_path="/metrics"}': [steady(1), steady(0)] },
  DrydockNodesNotDiscovered: {
    node_collector_zone_size: [steady(1)],
    'up{job="kubelet"}': [steady(1), `_x${minutes}`],
  },
  DrydockNodesNotReady: { node_collector_unhealthy_nodes_in_zone: [steady(0), steady(1)] },
  DrydockProxyRulesStale: {
    kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds: [rising(60)],
    kubeproxy_sync_proxy_rules_last_timestamp_seconds: [rising(60), steady(0)],
  },
  DrydockVolumeFillingUp: {
    kubelet_volume_stats_capacity_bytes: [steady(100)],
    kubelet_volume_stats_available_bytes: [steady(6), steady(4)],
  },
  DrydockCertificateExpiring: { drydock_certificate_expiration_seconds: [steady(15 * 86_400), steady(-1)] },
  DrydockClientCertificateExpiring: {
    [`apiserver_client_certificate_expiration_seconds_bucket{${api}, le="+Inf"}`]: [rising(100)],
    // Prometheus 3 rewrites the bound in this way.
    [`apiserver_client_certificate_expiration_seconds_bucket{${api}, le="604800.0"}`]: [steady(0), rising(1)],
  },
  DrydockUnexpectedExceptions: { drydock_contained_exceptions_total: [steady(1), '1x60 2x10'] },
  DrydockFileDescriptorsLow: {
    [`process_max_fds{${api}}`]: [steady(100)],
    [`process_open_fds{${api}}`]: [steady(79), steady(81)],
  },
};

/** A server that knows no snapshot in its bucket. */
const emptyBucket = (failed, upHours) => ({
  [`drydock_snapshot_last_success_timestamp_seconds{${api}, destination="s3"}`]: [steady(0)],
  [`drydock_snapshot_last_attempt_failed{${api}, destination="s3"}`]: [steady(failed)],
  [`process_start_time_seconds{${api}}`]: [steady(-upHours * 3600)],
});

function promtoolTest(name, series, isFailing, others = []) {
  return {
    name: `${name}, ${isFailing ? 'failing' : 'healthy'}`,
    interval: '1m',
    input_series: Object.entries(series).map(([each, [healthy, failing = healthy]]) => ({
      series: each,
      values: isFailing ? failing : healthy,
    })),
    promql_expr_test: [
      {
        expr: `count by (alertname) (ALERTS${isFailing ? '{alertstate="firing"}' : ''})`,
        eval_time: `${minutes}m`,
        exp_samples: isFailing
          ? [name, ...others].map((each) => ({ labels: `{alertname="${each}"}`, value: 1 }))
          : [],
      },
    ],
  };
}

describe('the shipped alert rules', () => {
  const names = parse(readFileSync(rulesFile, 'utf8')).groups.flatMap(({ rules }) =>
    rules.map(({ alert }) => alert),
  );

  it('each have a test case and a row in the guide', () => {
    expect(Object.keys(cases)).toEqual(names);
    const guide = readFileSync(join(import.meta.dirname, '../../docs/guides/monitoring.md'), 'utf8');
    expect([...new Set(guide.match(/(?<=`)Drydock\w+/g))].toSorted()).toEqual(names.toSorted());
  });

  it('fire on their condition, and only then', requires('prometheus'), () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-rules-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const tests = [
      promtoolTest('all', Object.assign({}, ...Object.values(cases)), false),
      ...Object.entries(cases).map(([name, series]) => promtoolTest(name, series, true)),
      promtoolTest('a new server', emptyBucket(0, 1), false),
      promtoolTest('DrydockSnapshotTooOld', emptyBucket(0, 25), true),
      promtoolTest('DrydockSnapshotTooOld', emptyBucket(1, 1), true, ['DrydockSnapshotFailed']),
    ];
    const file = join(directory, 'tests.yml');
    writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], evaluation_interval: '5m', tests }));
    const { status, stdout, stderr } = spawnSync(findCachedTool('promtool'), ['test', 'rules', file], {
      encoding: 'utf8',
    });
    expect(status, stdout + stderr).toBe(0);
  });
});
