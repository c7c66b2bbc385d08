# The leader's fsync stalls for two seconds, and later its disk fills up. A member that cannot write must
# stop, and must recover once there is space again.
name: bad-disk
about: With a slow or full leader disk, no write is acknowledged before it is durable.
# Log segments are preallocated. They are small here, so that the full disk fails a write.
cluster: {servers: 3, agents: 2, segment-bytes: 20000, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 4, keys: 3, watchers: 2, mix: {get: 5, put: 3, cas: 1, delete: 1}}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, disk: {host: leader, slow-sync: 2s}, as: slow}
  - {at: +100ms, scale: {rc: hello, replicas: 6}}
  - {at: +8s, disk: {host: slow, slow-sync: 0s}}
  - {when: {leader: present}, disk: {host: leader, full: true}, as: full}
  - {at: +100ms, scale: {rc: hello, replicas: 4}}
  - {at: +5s, disk: {host: full, full: false}}
  - {at: +100ms, restart: full}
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
