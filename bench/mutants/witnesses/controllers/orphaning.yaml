name: orphaning
about: A pod starts to match a ReplicaSet whose deletion the controllers have not observed yet.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: stray, labels: {app: stray}}
    spec:
      containers: [{name: main, image: stray}]
timeline:
  - {when: {pods-running: {count: 2, labels: {app: web}}}, lag-informer: {component: controller-manager, resource: replicasets, for: 2s}}
  - {at: +10ms, delete: {replicaset: web, cascade: orphan}}
  - {at: +200ms, patch: {pod: stray, merge: {metadata: {labels: {app: web}}}}}
expect: {always: [ownership-rules]}
duration: 6s
