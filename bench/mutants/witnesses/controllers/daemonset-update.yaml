name: daemonset-update
about: A DaemonSet on three nodes is updated, and a node then gets a NoSchedule taint.
cluster: {servers: 1, agents: 3, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: logs}
    spec:
      selector: {matchLabels: {app: logs}}
      template: {metadata: {labels: {app: logs}}, spec: {containers: [{name: main, image: logs}]}}
timeline:
  - {when: {pods-running: {count: 3, labels: {app: logs}}}, rollout: {restart: {daemonset: logs}}}
  - {at: +5s, patch: {node: agent-1, merge: {spec: {taints: [{key: full, effect: NoSchedule}]}}}}
expect: {always: [daemonset-rules]}
duration: 10s
