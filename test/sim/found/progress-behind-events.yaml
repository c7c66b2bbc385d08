# A bug in the store, found with seed 807533. New events joined a batch that waited ahead of a progress notification, so the
# notification then took the watch back to an earlier revision.
name: progress-behind-events
cluster: {store: 3, tick: 50ms, append-bytes: 150}
workload: {kv: {clients: 3, keys: 1, pause: 20ms, mix: {get: 5, put: 6, cas: 4, delete: 2, txn: 5, range: 2, stale: 0, past: 0, lease: 0}}, watch: {watchers: 6}}
timeline:
  - {at: 131ms, restart: server-1, else: skip}
  - {at: 521ms, disk: {host: server-3, sync-error: once}, else: skip}
  - {at: 633ms, restart: server-1, else: skip}
  - {at: 1045ms, disk: {host: server-2, stall: 2005ms}, else: skip}
  - {at: 1933ms, restart: server-3, else: skip}
  - {at: 2051ms, disk: {host: server-1, stall: 2360ms}, else: skip}
  - {at: 2260ms, disk: {host: server-2, slow-read: 41ms, slow-write: 11ms}, else: skip}
  - {at: 2477ms, disk: {host: server-3, stall: 3462ms}, else: skip}
  - {at: 2772ms, restart: servers, else: skip}
  - {at: 3041ms, at-point: {host: servers, point: raft.read-index-sent, fault: pause, after: 0ms..3ms, for: 500ms..2500ms, times: 3}, else: skip}
  - {at: 3323ms, disk: {host: server-1, slow-read: 15ms, slow-write: 47ms}, else: skip}
  - {at: 3767ms, disk: {host: server-3, stall: 4397ms}, else: skip}
  - {at: 4270ms, restart: server-2, else: skip}
  - {at: 5043ms, clog: {between: [server-2, server-1], for: 1541ms}, else: skip}
  - {at: 6148ms, disk: {host: server-2, slow-read: 0ms, slow-write: 0ms}, else: skip}
  - {at: 6254ms, restart: server-2, else: skip}
  - {at: 6372ms, restart: servers, else: skip}
  - {at: 6440ms, restart: server-2, else: skip}
  - {at: 7194ms, disk: {host: server-1, slow-read: 0ms, slow-write: 0ms}, else: skip}
  - {at: 7656ms, disk: {host: server-2, sync-error: once}, else: skip}
  - {at: 7724ms, restart: servers, else: skip}
expect: {always: [watch-guarantees], liveness: 20s, finally: [{converged: true}], within: 20s}
duration: 10000ms
