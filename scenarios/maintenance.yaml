# Routine maintenance while a disk fills up: a node is drained and upgraded, and a server's certificates are
# renewed.
name: maintenance
about: Maintenance does not interrupt writes, and the drained pods settle on other nodes.
modes: [sim, real]
# Log segments are preallocated. They are small here, so that the full disk fails a write.
cluster: {servers: 3, agents: 2, segment-bytes: 8192, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 2, keys: 3, watchers: 1, pause: 100ms, client: grpc}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, drain: agent-1}
  - {at: +1s, renew: leader}
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, upgrade: agent-1}
  - {at: +1s, uncordon: agent-1}
  - {at: +1s, disk: {host: 'follower[0]', full: true}, as: full}
  - {at: +4s, disk: {host: full, full: false}}
  - {at: +100ms, restart: full}
expect:
  always: [election-safety, state-machine-safety, no-lost-ack, linearizable, watch-guarantees, no-double-bind, no-overcommit, no-hot-loop]
  bounds: {write-gap: 10s}
  finally:
    - converged: true
    - pods-running: {count: 3, labels: {app: hello}}
  within: 60s
duration: 12s
