# An agent is partitioned, so the cluster marks its node NotReady and replaces its pods. When it returns, it
# must stop the pods that it kept running. A second agent loses power, and a third has its kubelet killed.
name: agent-loss
about: Pods of lost agents are replaced, and a returning agent stops its stale pods.
cluster: {servers: 3, agents: 4, timing: fast-failover}
objects:
  - file: manifests/hello.yaml
workload:
  kv: {clients: 1, keys: 1, watchers: 1, pause: 200ms}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: hello}}}, scale: {rc: hello, replicas: 6}}
  - {when: {pods-running: {count: 6, labels: {app: hello}}}, cut: agent-1}
  # A node is NotReady after four seconds without heartbeats, and its pods are evicted after two more.
  - {at: +12s, crash: agent-2}
  - {at: +4s, heal: agent-1}
  - {at: +6s, restart: agent-2}
  - {at: +2s, kill: agent-3}
  - {at: +1s, restart: agent-3}
  - {at: +3s, kill: agent-4}
  - {at: +10s, restart: agent-4}
expect:
  always:
    - election-safety
    - log-matching
    - state-machine-safety
    - no-lost-ack
    - linearizable
    - watch-gap-free
    - no-double-bind
    - no-hot-loop
  finally:
    - pods-running: {count: 6, labels: {app: hello}}
    - processes-running: {count: 6}
  within: 60s
duration: 45s
