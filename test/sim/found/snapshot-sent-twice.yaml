# A bug in the store, found with seed 3334205. A member crashed after it had installed a snapshot, and the leader sent the
# same snapshot again. The member stored it over the directory in use, so its later writes went to a deleted file.
name: snapshot-sent-twice
cluster: {store: 3, tick: 100ms, catch-up-entries: 0}
workload: {kv: {clients: 1, keys: 1, pause: 500ms, mix: {get: 0, put: 6, cas: 0, delete: 0, txn: 0, range: 0, stale: 0, past: 0, lease: 0}}}
timeline:
  - {at: 0ms, rare: {host: servers, branch: log.truncate-early, fires: 41%}}
  - {at: 1171ms, pause: {host: server-3, for: 838ms}}
  - {at: 1183ms, at-point: {host: servers, point: log.install.before-release, fault: crash, after: 1ms..5ms, for: 1ms..50ms, times: 10}}
  - {at: 2000ms, pause: {host: server-1, for: 2924ms}}
expect: {always: [durable-before-ack], finally: [{converged: true}]}
duration: 10s
