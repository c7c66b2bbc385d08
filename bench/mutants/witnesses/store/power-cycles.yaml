name: power-cycles
about: A single member with small segments loses power, also after a failed fsync.
cluster: {store: 1, segment-bytes: 1000, snapshot-entries: 20, catch-up-entries: 0, backend-commit: 5s, request-timeout: 5s}
workload: {kv: {clients: 2, keys: 2, mix: {get: 1, put: 3}}}
timeline:
  - {at: 1s, restart: servers}
  - {at: 2s, disk: {host: servers, sync-error: once}}
  - {at: +200ms, kill: servers}
  - {at: +1ms, restart: servers}
  - {at: 3s, restart: servers}
expect: {always: [no-lost-ack, linearizable, durable-before-ack]}
duration: 4s
