# The leader's host is isolated. It must step down, and must not serve stale reads to its clients.
name: leader-partition
about: Two servers continue without the isolated leader, and pods keep running.
modes: [sim, real]
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 3, keys: 3, watchers: 1, pause: 50ms, client: grpc}
  api: {writers: 2, readers: 1}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, cut: leader, as: alone}
  - {at: +2s, scale: {rc: hello, replicas: 4}}
  - {at: +4s, heal: alone}
expect:
  always: [election-safety, log-matching, state-machine-safety, no-lost-ack, linearizable, watch-guarantees, no-double-bind, no-overcommit, no-hot-loop, api-consistent, no-lost-update]
  finally:
    - converged: true
    - pods-running: {count: 4, labels: {app: hello}}
  within: 60s
duration: 10s
