# A false alarm, found with seed 3059317. After a bit of the log had rotted and segments were removed, the checkers read the
# log again, stopped at the damaged record and missed all later entries.
name: rot-behind-reader
cluster: {store: 3, election-ticks: 5, snapshot-entries: 2, catch-up-entries: 0, segment-bytes: 4486, backend-commit: 5s, inflight-appends: 2}
workload: {kv: {clients: 6, keys: 1, pause: 200ms, mix: {get: 2, put: 3, cas: 2, delete: 0, txn: 5, range: 2, stale: 2, past: 0, lease: 1}, client: grpc}, lease: {holders: 24, keys: 1}}
timeline: [{at: 542ms, disk: {host: server-1, rot: wal}}]
expect: {always: [durable-before-ack, commit-rules]}
duration: 625ms
