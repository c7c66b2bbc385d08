# After a conflict, the StatefulSet controller wrote the current revision from its stale copy. With a cache that
# was one version behind, two values then replaced each other forever. Run with seed 1.
name: statefulset-status-loop
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 0, containers: [{name: main, image: "db:1"}]}}
timeline:
  - {at: +1s, lag-informer: {component: controller-manager, resource: statefulsets, for: 3s, by: 500ms}}
  - {at: +0s, patch: {statefulset: db, strategic: {spec: {template: {spec: {containers: [{name: main, image: "db:2"}]}}}}}, wait: false}
  - {at: +700ms, cordon: agent-1}
  - {at: +0s, delete: {pod: db-0}}
expect: {always: [no-hot-loop]}
duration: 6s
