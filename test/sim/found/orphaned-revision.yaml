# A StatefulSet was deleted with its pods orphaned, and created again. The controller did not yet see the orphaned
# revision, took its name for a hash collision, and restarted every pod for the same template. Run with seed 1.
name: orphaned-revision
cluster: {servers: 1, agents: 1}
objects:
  - &db
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: db}]}}
timeline:
  - {at: +1s, lag-informer: {component: controller-manager, resource: controllerrevisions, for: 3s}}
  - {at: +0s, delete: {statefulset: db, cascade: orphan}}
  - {at: +500ms, apply: *db}
expect:
  always:
    - cluster-converges
    - cel: size(controllerrevisions) <= 1
duration: 6s
