# The leader's host loses half of its packets, and later all hosts lose 20%. Operations may be delayed, but
# never duplicated or lost.
name: lossy-link
about: Packet loss slows the cluster down but violates no guarantee.
modes: [sim, real]
# The election timeout of the fast profile is short enough for the packet loss to depose a leader.
cluster: {servers: 3, agents: 2, timing: fast}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 3, keys: 3, watchers: 1, pause: 50ms, client: grpc}
  api: {writers: 2, readers: 1}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, network: {host: leader, loss: 50%}}
  - {at: +5s, network: {host: servers, loss: 20%}}
  - {at: +1s, scale: {rc: hello, replicas: 5}}
  - {at: +6s, heal: all}
expect:
  always: [election-safety, log-matching, state-machine-safety, no-lost-ack, linearizable, watch-guarantees, no-double-bind, no-overcommit, no-hot-loop, api-consistent, no-lost-update]
  finally:
    - converged: true
    - pods-running: {count: 5, labels: {app: hello}}
  within: 60s
duration: 20s
