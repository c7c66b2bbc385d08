# Found with seed 3059352. The membership workload replaced all peers of a lagging member, which then accepted none of the
# new ones. docs/reference/store.md describes that limitation.
name: all-peers-replaced
cluster:
  store: 3
  spares: 2
  max-learners: 2
  strict-reconfig-check: false
  election-ticks: 5
  request-timeout: 3s
  snapshot-entries: 11
  catch-up-entries: 20
  segment-bytes: 2700
  append-bytes: 1000
  inflight-appends: 8
workload: {kv: {clients: 5, keys: 1, pause: 50ms, mix: {get: 5, put: 4, cas: 5, delete: 2, txn: 5, range: 0, stale: 0, past: 0, lease: 1}}, membership: {every: 30ms, concurrent: 2}}
timeline:
  - {at: 0ms, disk: {host: servers, slow-sync: 5ms..54ms}, else: skip}
  - {at: 0ms, rare: {host: servers, branch: leader.transfer, fires: 17%}, else: skip}
  - {at: 0ms, at-point: {host: servers, point: raft.conf-change-sent, fault: stall, after: 0ms..50ms, for: 20ms..200ms, times: 100}, else: skip}
  - {at: 1701ms, cut: [server-1, server-3], else: skip}
  - {at: 3312ms, reset: {between: [servers, followers]}, else: skip}
  - {at: 3312ms, heal: all, else: skip}
  - {at: 5153ms, disk: {host: servers, slow-sync: 1ms..65ms}, else: skip}
  - {at: 6303ms, disk: {host: servers, slow-sync: 0ms}, else: skip}
  - {at: 6540ms, rare: {host: servers, branch: leader.transfer, active: 0%}, else: skip}
  - {at: 6540ms, rare: {host: servers, branch: peers.drop, fires: 10%}, else: skip}
  - {at: 7319ms, mend: servers, else: skip}
  - {at: 8116ms, swizzle: {host: servers, for: 2016ms}, else: skip}
expect: {always: [election-safety], liveness: 20s, finally: [{converged: true}], within: 20s}
duration: 10000ms
