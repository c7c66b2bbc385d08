# Hosts are upgraded one at a time, as etcd and Kubernetes require. The cluster enables new features only once
# its last member supports them, and until then each upgrade can be rolled back.
name: rolling-upgrade
about: Servers and then agents are upgraded one at a time under load, with one rollback.
cluster: {servers: 3, agents: 3, release: older, snapshot-entries: 300, catch-up-entries: 50, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 3, keys: 3, watchers: 1}
  lease: {holders: 2}
timeline:
  - {when: {pods-running: {count: 3}}, upgrade: 'follower[0]', as: first}
  - {at: +2s, scale: {rc: hello, replicas: 5}}
  # The upgraded servers must not use new features yet, so a rollback is still possible.
  - {at: +4s, upgrade: leader, as: second}
  - {at: +4s, roll-back: first}
  - {at: +4s, crash: leader, as: lost}
  - {at: +1s, restart: lost}
  - {at: +4s, upgrade: first}
  - {at: +4s, upgrade: servers}
  - {at: +4s, upgrade: agent-1}
  - {at: +2s, upgrade: agent-2}
  - {at: +2s, upgrade: agent-3}
expect:
  always: [version-rules, election-safety, state-machine-safety, no-lost-ack, linearizable, watch-guarantees, lease-rules, no-double-bind, no-hot-loop, caches-forward]
  bounds: {write-gap: 8s}
  finally:
    - release: newer
    - converged: true
    - pods-running: {count: 5, labels: {app: hello}}
    - processes-running: {count: 5}
  within: 60s
duration: 40s
