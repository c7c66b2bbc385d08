# cluster-converges expected the second pod of a Parallel StatefulSet although the first could not be created. As in
# Kubernetes, the controller stops after a failed batch of creations. Run with seed 1.
name: parallel-namesake
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: v1, kind: Pod, metadata: {name: db-0}, spec: {containers: [{name: main, image: other}]}}
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 2
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: db}]}}
expect: {always: [cluster-converges]}
duration: 1s
