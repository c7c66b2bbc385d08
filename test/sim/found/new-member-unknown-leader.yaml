# Found by swarm seed 20066. A member joined, and another that joined after it became leader before the first had
# received any entry. It looked up unknown peers only at the members in its log, so it rejected the leader forever.
name: new-member-unknown-leader
cluster:
  store: 5
  spares: 3
  max-learners: 2
  strict-reconfig-check: false
  tick: 50ms
  election-ticks: 5
  request-timeout: 3s
  snapshot-entries: 50
  catch-up-entries: 20
  segment-bytes: 1000000
  backend-commit: 5s
workload: {kv: {clients: 1, keys: 5, pause: 500ms, mix: {get: 3, put: 6, cas: 0, delete: 1, txn: 4, range: 1, stale: 1, past: 1, lease: 1}}, lease: {holders: 3}, membership: {every: 30ms, concurrent: 2}}
timeline:
  - {at: 0ms, disk: {host: servers, slow-sync: 5ms..72ms}, else: skip}
  - {at: 0ms, rare: {host: servers, branch: leader.transfer, fires: 17%}, else: skip}
  - {at: 0ms, at-point: {host: servers, point: raft.entries-sent, fault: stall, after: 0ms..50ms, for: 20ms..200ms, times: 100}, else: skip}
  - {at: 1545ms, at-point: {host: servers, point: ready.before-write, fault: cut, after: 0ms..30ms, for: 1ms..50ms, times: 2}, else: skip}
  - {at: 2033ms, cut: [leader, followers], else: skip}
  - {at: 2033ms, pause: {host: leader, for: 2172ms}, else: skip}
  - {at: 4416ms, reset: {between: [servers, followers]}, else: skip}
  - {at: 4416ms, heal: all, else: skip}
  - {at: 4688ms, cut: [server-2, server-1], else: skip}
  - {at: 4688ms, cut: [server-2, server-3], else: skip}
  - {at: 4688ms, cut: [server-2, server-4], else: skip}
  - {at: 4688ms, cut: [server-2, server-5], else: skip}
  - {at: 5862ms, reset: {between: [servers, followers]}, else: skip}
  - {at: 5862ms, heal: all, else: skip}
  - {at: 6481ms, flap: {between: [server-3, server-4], every: 197ms, for: 2035ms}, else: skip}
  - {at: 7443ms, rare: {host: servers, branch: leader.transfer, active: 0%}, else: skip}
  - {at: 7443ms, rare: {host: servers, branch: peers.drop, fires: 15%}, else: skip}
expect: {always: [election-safety, log-matching, state-machine-safety, leader-completeness, durable-before-ack, vote-rules, commit-rules, read-index-rules, monotonic, hash-kv-equal, no-lost-ack, linearizable, no-time-travel, watch-guarantees, lease-rules, auth-rules, mutual-exclusion, snapshots-true, version-rules], liveness: 20s, finally: [{converged: true}], within: 20s}
duration: 10000ms
