# The leader is paused for seconds, like a stalled virtual machine, and resumes without knowing that it was
# deposed. Its wall clock jumps and runs fast. It must not serve a stale read or act on an expired lease.
name: zombie-leader
about: Reads stay linearizable when paused leaders resume with stale state and wrong clocks.
cluster: {servers: 3, agents: 3, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 6, keys: 2, watchers: 2, mix: {get: 6, put: 3, cas: 1, delete: 1}}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, pause: {host: leader, for: 4s}}
  - {at: +200ms, scale: {rc: hello, replicas: 6}}
  - {at: +6s, clock: {host: leader, jump: -30s, rate: 1.1}}
  - {at: +1s, pause: {host: leader, for: 3s}}
  - {at: +4s, clock: {host: agent-1, jump: +10m}}
  - {at: +1s, pause: {host: leader, for: 700ms}}
  - {at: +2s, pause: {host: servers, for: 3s}}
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
    - pods-running: {count: 6, labels: {app: hello}}
    - processes-running: {count: 6}
  within: 60s
duration: 30s
