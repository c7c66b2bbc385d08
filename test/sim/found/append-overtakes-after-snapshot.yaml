# Appends that had waited for a snapshot were overtaken by later ones, so an older hard state replaced a newer one on
# disk. Few seeds have that timing, so test/etcd/storage/disk-queue.test.ts forces it. Run with seed 1.
name: append-overtakes-after-snapshot
cluster: {store: 5, spares: 2, tick: 20ms, snapshot-entries: 17, catch-up-entries: 2, backend-commit: 5s}
workload: {kv: {clients: 5, keys: 1, pause: 50ms, mix: {get: 5, put: 2, cas: 4, delete: 2, txn: 5, range: 0, stale: 0, past: 1, lease: 1}}, membership: {every: 100ms, concurrent: 2}}
timeline: [{at: 0ms, disk: {host: servers, slow-sync: 5ms..22ms}, else: skip}, {at: 0ms, at-point: {host: servers, point: raft.read-index-sent, fault: stall, after: 0ms..50ms, for: 20ms..200ms, times: 100}, else: skip}, {at: 842ms, rare: {host: servers, branch: peers.drop, fires: 10%}, else: skip}, {at: 1252ms, at-point: {host: servers, point: raft.elected, fault: cut, after: 0ms, for: 100ms..1s, times: 3}, else: skip}, {at: 1252ms, cut: [leader, followers], else: skip}, {at: 1813ms, heal: all, else: skip}]
expect: {always: [election-safety, log-matching, state-machine-safety, leader-completeness, durable-before-ack, vote-rules, commit-rules, read-index-rules, monotonic, hash-kv-equal, no-lost-ack, linearizable, no-time-travel, watch-guarantees, lease-rules, auth-rules, mutual-exclusion, snapshots-true, version-rules], liveness: 20s, finally: [{converged: true}], within: 20s}
duration: 5000ms
