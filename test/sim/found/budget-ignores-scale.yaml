# A bug in the disruption controller, reproduced by seed 1. A scale-up that could not create a pod yet did not
# update the budget, which therefore required too few healthy pods.
name: budget-ignores-scale
cluster: {servers: 1, agents: 1}
behaviours: [{image: db, fail: {readiness: always}}]
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: db, image: db, readinessProbe: {tcpSocket: {port: 80}}}]}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}}
timeline:
  - {at: 5s, scale: {statefulset: db, replicas: 3}}
expect:
  eventually: [{cel: "poddisruptionbudgets[0].status.expectedPods == 3", within: 2s}]
duration: 1s
