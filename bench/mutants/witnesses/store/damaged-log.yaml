name: damaged-log
about: The newest write in a follower's log is damaged while the leader keeps running.
cluster: {store: 3, backend-commit: 5s}
workload: {kv: {clients: 2, keys: 2, pause: 50ms}}
timeline:
  - {at: 3s, disk: {host: 'follower[0]', damage-log: sector}, as: damaged}
  - {at: 3100ms, restart: damaged}
expect: {always: [vote-rules, durable-before-ack, no-lost-ack], finally: [{converged: true}], within: 20s}
duration: 8s
