# A StatefulSet whose pod could not be created never wrote its status. Run with seed 1.
name: statefulset-status-blocked
about: A pod that is not the StatefulSet's has the name of its first pod.
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: v1, kind: Pod, metadata: {name: db-0}, spec: {containers: [{name: main, image: other}]}}
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: db}]}}
expect: {always: [cluster-converges]}
duration: 1s
