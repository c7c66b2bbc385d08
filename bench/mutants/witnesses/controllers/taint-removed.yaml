name: taint-removed
about: A pod tolerates one taint permanently and another for 3 s. The second is removed in time.
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: web, labels: {app: web}}
    spec:
      tolerations: [{key: reserved, operator: Exists}, {key: repair, operator: Exists, effect: NoExecute, tolerationSeconds: 3}]
      containers: [{name: main, image: web}]
timeline:
  - {when: {pods-running: {count: 1, labels: {app: web}}}, patch: {node: agent-1, merge: {spec: {taints: [{key: reserved, effect: NoExecute}, {key: repair, effect: NoExecute}]}}}}
  - {at: +1s, patch: {node: agent-1, merge: {spec: {taints: [{key: reserved, effect: NoExecute}]}}}}
expect: {always: [justified-deletions]}
duration: 8s
