# The Raft leader loses power during a scale-up, and a follower is partitioned while the cluster recovers.
name: leader-crash
about: A scale-up from three to ten pods survives the loss of the leader and a partition.
cluster: {servers: 3, agents: 3, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 4, keys: 3, watchers: 2, mix: {get: 5, put: 3, cas: 1, delete: 1}}
timeline:
  - when: {pods-running: {count: 3, labels: {app: hello}}}
    scale: {rc: hello, replicas: 10}
  - {at: +100ms, crash: leader, as: lost}
  - {when: {leader: present}, cut: 'follower[0]', as: alone}
  - {at: +8s, heal: all}
  - {at: +2s, restart: lost}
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
    - pods-running: {count: 10, labels: {app: hello}}
    - processes-running: {count: 10}
  within: 60s
duration: 30s
