name: damaged-log-election
about: A member with a damaged log restarts twice, beside a member that lacks the lost entries.
cluster: {store: 3, backend-commit: 5s, raft: {heartbeat: 20ms, election-timeout: 100ms..200ms}}
workload: {kv: {clients: 2, keys: 2, pause: 20ms}}
timeline:
  - {at: 2s, crash: 'follower[1]', as: lagging}
  - {at: 2020ms, disk: {host: 'follower[0]', damage-log: sector}, as: damaged}
  - {at: 2020ms, crash: leader, as: complete}
  - {at: 2100ms, restart: damaged}
  - {at: 2200ms, restart: [damaged, lagging]}
  - {at: 3500ms, restart: complete}
expect: {always: [vote-rules, leader-completeness, no-lost-ack], finally: [{converged: true}], within: 20s}
duration: 5s
