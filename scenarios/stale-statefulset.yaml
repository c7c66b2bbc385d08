# A StatefulSet's pod moves to another node while the API servers' caches lag. The old node then reboots during a
# partition. It must not run the deleted pod, which it would if it listed pods at resourceVersion=0 (Kubernetes
# issue 59848).
name: stale-statefulset
about: At most one db-0 runs, even if an agent reads from a stale API server.
cluster: {servers: 3, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        # A deleted pod would get no token, which would keep it from starting.
        spec: {automountServiceAccountToken: false, containers: [{name: db, image: postgres}]}
timeline:
  - {when: {pods-running: {count: 1, labels: {app: db}}}, stale-list: {component: kubelet, resource: pods, for: 2m}}
  - {at: +0s, drain: {pod: db-0}, as: old}
  - {at: +3s, cut: leader}
  - {at: +0s, crash: old}
  - {at: +100ms, restart: old}
  - {at: +10s, heal: all}
expect:
  always: [at-most-one-running]
  finally: [{pods-running: {count: 1, labels: {app: db}}}, {processes-running: {count: 1}}]
  within: 60s
duration: 1s
