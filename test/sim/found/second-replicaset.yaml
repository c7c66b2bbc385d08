# A Deployment was deleted and created again. The name of its first ReplicaSet was still taken, and became free while
# the controller's caches lagged. The controller created two ReplicaSets for one template. Run with seed 1.
name: second-replicaset
cluster: {servers: 1, agents: 1}
objects:
  - &web
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: web}]}}
timeline:
  - {at: 4s, delay-write: {component: garbage-collector, resource: replicasets, by: 500ms}}
  - {at: +0s, lag-informer: {component: controller-manager, for: 6s, by: 2s}}
  - {at: +0s, delete: {deployment: web}}
  - {at: +100ms, apply: *web}
  - {at: +1s, patch: {deployment: web, merge: {metadata: {labels: {team: a}}}}}
expect: {always: [rollout-bounds, cluster-converges]}
duration: 10s
