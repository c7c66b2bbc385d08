# A ReplicaSet that had been deleted created a replacement for its orphaned pod. Its controller found that it
# could not adopt the pod, and then counted it as missing. Run with seed 1.
name: replacement-for-orphan
cluster: {servers: 1, agents: 1}
objects:
  - {apiVersion: v1, kind: Pod, metadata: {name: only, labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
timeline:
  - {at: 4s, patch: {replicaset: web, merge: {metadata: {finalizers: [example.com/hold]}}}}
  - {at: +500ms, lag-informer: {component: controller-manager, resource: replicasets, for: 3s}}
  - {at: +100ms, delete: {replicaset: web, cascade: orphan}, wait: false}
  - {at: +100ms, patch: {pod: only, merge: {metadata: {ownerReferences: null}}}, wait: false}
expect:
  always: [replica-counts, {cel: "size(pods) <= 1"}]
duration: 9s
