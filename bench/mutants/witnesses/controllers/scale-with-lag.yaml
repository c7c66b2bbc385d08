name: scale-with-lag
about: A ReplicaSet grows while the pod informer lags, and shrinks before its new pods are ready.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web, readinessProbe: {exec: {command: [check]}, periodSeconds: 1}}]}}
behaviours:
  - {image: web, ready: 2s}
timeline:
  - {when: {pods-running: {count: 2, labels: {app: web}}}, lag-informer: {component: controller-manager, resource: pods, for: 500ms}}
  - {at: +10ms, scale: {replicaset: web, replicas: 4}}
  - {at: +1s, scale: {replicaset: web, replicas: 2}}
expect: {always: [replica-counts]}
duration: 8s
