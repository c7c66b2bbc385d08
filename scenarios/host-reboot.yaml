# The leader's host and a host with pods lose power under load and reboot. Meanwhile the pods run elsewhere,
# and none runs twice.
name: host-reboot
about: A server and a node reboot and rejoin without losing a write or a pod.
modes: [sim, real]
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 3, keys: 3, watchers: 1, pause: 50ms, client: grpc}
  api: {writers: 2, readers: 1}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, crash: leader, as: led}
  - {at: +3s, crash: {host: agent-1, silently: true}}
  - {at: +2s, restart: led}
  # A node is NotReady after four seconds without heartbeats, and its pods are evicted after two more.
  - {at: +10s, restart: agent-1}
expect:
  always: [election-safety, log-matching, state-machine-safety, no-lost-ack, linearizable, watch-guarantees, no-double-bind, no-overcommit, no-hot-loop, api-consistent, no-lost-update]
  finally:
    - converged: true
    - pods-running: {count: 3, labels: {app: hello}}
  within: 60s
duration: 20s
