# One-way network failures: a follower can send but not receive, and later a node's host cannot reach the
# leader although the leader reaches it.
name: deaf-follower
about: Under one-way failures, the leader is retained, writes continue and no pod is evicted.
modes: [sim, real]
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 3, keys: 3, watchers: 1, pause: 50ms, client: grpc}
  api: {writers: 2, readers: 1}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, cut: {from: leader, to: 'follower[0]'}}
  - {at: +4s, heal: all}
  - {at: +1s, cut: {from: agent-1, to: leader}}
  - {at: +4s, heal: all}
expect:
  always: [election-safety, log-matching, state-machine-safety, no-lost-ack, linearizable, watch-guarantees, no-double-bind, no-overcommit, no-hot-loop, api-consistent, no-lost-update]
  bounds: {leader-changes: 1, write-gap: 10s}
  finally:
    - converged: true
    - pods-running: {count: 3, labels: {app: hello}}
  within: 60s
duration: 15s
