# A pod was created and deleted unseen. An earlier timer fired just before the expectation expired, and the
# ReplicaSet then waited another five minutes. Run with seed 1.
name: expectations-outlive-expiry
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 0
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {terminationGracePeriodSeconds: 0, containers: [{name: web, image: web}]}}
timeline:
  - {at: +1s, lag-informer: {component: controller-manager, resource: pods, for: 500ms}}
  - {at: +0s, scale: {replicaset: web, replicas: 1}}
  - {at: +1s, scale: {replicaset: web, replicas: 0}}
  - {at: +1s, skip-events: {component: controller-manager, resource: pods, for: 2s}}
  - {at: +0s, scale: {replicaset: web, replicas: 1}}
  - {at: +500ms, delete: {pods: {app: web}}}
expect: {always: [cluster-converges]}
duration: 5s
