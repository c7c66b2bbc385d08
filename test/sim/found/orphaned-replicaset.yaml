# A Deployment was deleted without its ReplicaSet and created again. The controller's cache did not show the orphan yet,
# so it took the name for a hash collision and started every pod a second time. Run with seed 1.
name: orphaned-replicaset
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
  - {at: 4s, lag-informer: {component: controller-manager, resource: replicasets, for: 3s}}
  - {at: +0s, delay-write: {component: deployment, resource: deployments/status, by: 500ms}}
  - {at: +0s, delete: {deployment: web, cascade: orphan}}
  - {at: +1s, apply: *web}
expect: {always: [cluster-converges, {cel: "size(pods) <= 1"}]}
duration: 8s
