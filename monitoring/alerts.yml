# Alert rules for the jobs in prometheus.yml. `drydock monitoring export` replaces its copy of this file, so keep
# your own rules in another one.
groups:
  - name: drydock-store
    rules:
      - alert: DrydockServerDown
        expr: up{job="apiserver"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.instance }} cannot be scraped.
          description: Check the host and its drydock-server service. With three servers, losing another stops all writes.

      - alert: DrydockQuorumLost
        expr: count(up{job="etcd"}) unless count(etcd_server_has_leader{job="etcd"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No reachable store member has a leader, so the cluster accepts no writes.
          description: Start the stopped servers. If they are lost permanently, drydock status prints the recovery command.

      - alert: DrydockStoreMemberIsolated
        expr: etcd_server_has_leader{job="etcd"} == 0 and on () count(etcd_server_has_leader{job="etcd"} == 1)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The store member on {{ $labels.instance }} has no leader, although others do.
          description: Check the network between the servers on port 2380.

      - alert: DrydockServerNotScraped
        expr: max(sum by (instance) (etcd_network_active_peers{job="etcd"})) + 1 > count(up{job="etcd"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The cluster has more servers than Prometheus scrapes.
          description: Run drydock monitoring export again, and reload Prometheus.

      - alert: DrydockStoreLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="etcd"}[15m]) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The store member on {{ $labels.instance }} saw more than 4 leader changes in 15 minutes.
          description: Look for slow disks, overloaded hosts or packet loss between the servers.

      - alert: DrydockStoreProposalsFailing
        expr: rate(etcd_server_proposals_failed_total{job="etcd"}[5m]) > 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Writes keep failing in the store member on {{ $labels.instance }}.
          description: Check the quorum and the log of that server.

      - alert: DrydockStoreFsyncSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd"}[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The 99th percentile of WAL fsync on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          description: Move the data directory to a faster disk, or move other load off it.

      - alert: DrydockStoreCommitSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket{job="etcd"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The 99th percentile of backend commits on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          description: Move the data directory to a faster disk, or move other load off it.

      - alert: DrydockStorePeerSlow
        expr: >-
          histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job="etcd"}[5m])) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Round trips from {{ $labels.instance }} to member {{ $labels.To }} take up to {{ $value | humanizeDuration }}.
          description: Check the network between the servers, and their CPU load.

      - alert: DrydockStoreNearQuota
        expr: >-
          etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd"}
          / etcd_server_quota_backend_bytes{job="etcd"} > 0.8
          or drydock_store_quota_used_ratio > 0.8
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The store on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.
          description: The store rejects writes at its quota. Find the largest resources in apiserver_resource_objects or with drydock status, and save those that you delete.

      - alert: DrydockStoreFull
        expr: drydock_store_nospace_alarm == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The store on {{ $labels.instance }} has reached its quota and rejects writes.
          description: Restart the servers with a larger --etcd-quota-backend-bytes, or save objects and then delete them. Writes resume below 90 % of the quota.

      - alert: DrydockSnapshotFailed
        expr: drydock_snapshot_last_attempt_failed == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The latest {{ $labels.destination }} snapshot of {{ $labels.instance }} failed.
          description: The log of that server has the cause.

      - alert: DrydockSnapshotTooOld
        # The timestamp is 0 while no snapshot is known, which is normal for a new server whose attempts have not failed.
        expr: >-
          time() - (drydock_snapshot_last_success_timestamp_seconds != 0) > 25 * 3600
          or drydock_snapshot_last_success_timestamp_seconds == 0 and drydock_snapshot_last_attempt_failed == 1
          or drydock_snapshot_last_success_timestamp_seconds == 0
          and on (job, instance) time() - process_start_time_seconds > 25 * 3600
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: No {{ $labels.destination }} snapshot of {{ $labels.instance }} from the last 25 hours is known.
          description: Check the log of that server. If you take snapshots less often than daily, raise this threshold.

  - name: drydock-control-plane
    rules:
      - alert: DrydockAuditEventsLost
        expr: rate(apiserver_audit_error_total{job="apiserver"}[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The audit {{ $labels.plugin }} of {{ $labels.instance }} is losing events.
          description: Check the free space of the audit volume, or the webhook. The log of that server has the cause.

      - alert: DrydockApiErrors
        expr: >-
          sum by (instance) (rate(apiserver_request_total{job="apiserver", code=~"5.."}[5m]))
          / sum by (instance) (rate(apiserver_request_total{job="apiserver"}[5m])) > 0.05
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail with a server error.'
          description: Check the store, admission webhooks and aggregated APIs.

      - alert: DrydockApiSlow
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(apiserver_request_sli_duration_seconds_bucket{job="apiserver", scope="resource"}[5m]))) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The 99th percentile of requests for one object on {{ $labels.instance }} is {{ $value | humanizeDuration }}.
          description: Check the CPU load of the host and the disk latency of the store.

      - alert: DrydockApiRequestsRejected
        expr: >-
          sum by (instance, priority_level) (rate(apiserver_flowcontrol_rejected_requests_total{job="apiserver"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps rejecting requests of the priority level {{ $labels.priority_level }}.'
          description: Find the client that overloads the server by the flow_schema label of this metric.

      - alert: DrydockWebhookFailing
        expr: >-
          sum by (name) (rate(apiserver_admission_webhook_rejection_count{job="apiserver", error_type="calling_webhook_error"}[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Requests are rejected because the admission webhook {{ $labels.name }} fails.
          description: Repair the webhook, or delete its configuration.

      - alert: DrydockAggregatedApiDown
        expr: max by (name) (aggregator_unavailable_apiservice{job="apiserver"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The APIService {{ $labels.name }} is unavailable.
          description: kubectl describe apiservice shows the cause.

      - alert: DrydockNoLeader
        expr: max by (name) (leader_election_master_status) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No {{ $labels.name }} is active.
          description: Check the quorum of the store, and the logs of the servers.

      - alert: DrydockPodsUnschedulable
        expr: sum(scheduler_pending_pods{job="kube-scheduler", queue="unschedulable"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} pods fit on no node.'
          description: drydock status lists the pods and the reasons.

      - alert: DrydockControllerStuck
        expr: workqueue_longest_running_processor_seconds{job="kube-controller-manager"} > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The controller {{ $labels.name }} has worked on one object for {{ $value | humanizeDuration }}.
          description: Check the log of {{ $labels.instance }}.

  - name: drydock-nodes
    rules:
      - alert: DrydockKubeletDown
        expr: up{job="kubelet", metrics_path="/metrics"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The kubelet of {{ $labels.node }} cannot be scraped.
          description: Check the host, its agent, and whether Prometheus can reach port 10250.

      - alert: DrydockNodesNotDiscovered
        expr: sum(node_collector_zone_size) > 0 unless count(up{job="kubelet"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The cluster has nodes, but Prometheus discovers none.
          description: Apply rbac.yaml, and check the log of Prometheus.

      - alert: DrydockNodesNotReady
        expr: sum(node_collector_unhealthy_nodes_in_zone) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} nodes are not ready.'
          description: kubectl get nodes lists them.

      - alert: DrydockProxyRulesStale
        expr: >-
          kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds
          - kubeproxy_sync_proxy_rules_last_timestamp_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The Service rules on {{ $labels.node }} are out of date.
          description: Check the log of its agent.

      - alert: DrydockVolumeFillingUp
        expr: kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes < 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The volume of {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} has {{ $value | humanizePercentage }} free.
          description: Free space on its file system on {{ $labels.node }}.

  - name: drydock-hosts
    rules:
      - alert: DrydockCertificateExpiring
        expr: drydock_certificate_expiration_seconds < 14 * 86400
        for: 1h
        labels: { severity: critical }
        annotations:
          summary: The certificate {{ $labels.file }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: Automatic renewal has failed. Run drydock certs rotate on that host.

      - alert: DrydockClientCertificateExpiring
        expr: >-
          sum(increase(apiserver_client_certificate_expiration_seconds_bucket{job="apiserver", le=~"604800(.0)?"}[15m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A client presents a certificate that expires within 7 days.
          description: Replace old copies of the kubeconfig. If it is the certificate of Prometheus, run drydock monitoring export again.

      - alert: DrydockUnexpectedExceptions
        expr: sum by (instance, site) (increase(drydock_contained_exceptions_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} contained an unexpected exception in a {{ $labels.site }}.'
          description: This is a bug in drydock. Its log has the stack, after "contained an unexpected exception".

      - alert: DrydockFileDescriptorsLow
        expr: process_open_fds{job=~"apiserver|kubelet"} / process_max_fds{job=~"apiserver|kubelet"} > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
          description: Raise LimitNOFILE in its systemd unit.
