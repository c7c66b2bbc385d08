name: parallel-statefulset
about: A parallel StatefulSet with minReadySeconds is updated.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 2
      podManagementPolicy: Parallel
      minReadySeconds: 3
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: db}]}}
timeline:
  - {at: 6s, rollout: {restart: {statefulset: db}}}
expect: {always: [statefulset-rules]}
duration: 11s
