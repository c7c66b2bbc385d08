name: compacted-delete
about: A single member restarts after compactions of its newest revision, which is often a delete.
cluster: {store: 1, backend-commit: 1ms, request-timeout: 5s}
workload: {kv: {clients: 1, keys: 1, watchers: 0, pause: 200ms, mix: {put: 1, delete: 1}}, compact: {every: 30ms, keep: 0}}
timeline:
  - {at: 1s, restart: servers}
  - {at: 2s, restart: servers}
  - {at: 3s, restart: servers}
  - {at: 4s, restart: servers}
  - {at: 5s, restart: servers}
  - {at: 6s, restart: servers}
  - {at: 7s, restart: servers}
expect: {always: [linearizable, no-lost-ack]}
duration: 8s
