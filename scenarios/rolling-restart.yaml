# Each server is restarted in turn, first by killing its process and then by cutting its power, while clients
# write and the number of pods changes. The store is never unavailable for longer than an election.
name: rolling-restart
about: Servers restart one at a time, twice, under load.
cluster: {servers: 3, agents: 3, snapshot-entries: 100, catch-up-entries: 20, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 4, keys: 3, watchers: 2, mix: {get: 5, put: 3, cas: 1, delete: 1}}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, kill: server-1}
  - {at: +1s, restart: server-1}
  - {at: +2s, kill: server-2}
  - {at: +100ms, scale: {rc: hello, replicas: 8}}
  - {at: +1s, restart: server-2}
  - {at: +2s, kill: server-3}
  - {at: +1s, restart: server-3}
  - {at: +2s, crash: server-1}
  - {at: +500ms, restart: server-1}
  - {at: +2s, crash: server-2}
  - {at: +100ms, scale: {rc: hello, replicas: 4}}
  - {at: +500ms, restart: server-2}
  - {at: +2s, restart: server-3}
expect:
  always:
    - election-safety
    - log-matching
    - state-machine-safety
    - leader-completeness
    - no-lost-ack
    - linearizable
    - watch-gap-free
    - no-double-bind
    - no-hot-loop
  finally:
    - pods-running: {count: 4, labels: {app: hello}}
    - processes-running: {count: 4}
  within: 60s
duration: 30s
