# A false alarm of rollout-bounds. A ReplicaSet counted a pod that it had just adopted together with one that only
# its lagging cache still showed. Run with seed 1.
name: adoption-before-cache
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web, stray: 'no'}}, spec: {containers: [{name: main, image: web}]}}
  - {apiVersion: v1, kind: Pod, metadata: {name: stray}, spec: {containers: [{name: main, image: web}]}}
timeline:
  - {at: 4s, lag-informer: {component: controller-manager, resource: pods, for: 3s, by: 1s}}
  - {at: +0s, patch: {pod: stray, merge: {metadata: {labels: {app: web, stray: 'yes'}}}}}
  - {at: +100ms, delete: {pods: {stray: 'no'}}}
expect: {always: [rollout-bounds]}
duration: 8s
