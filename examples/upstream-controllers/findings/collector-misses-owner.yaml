# An owner is deleted and created again while the garbage collector's watch is broken. After the relist, the informer
# reports one update with a new UID. processGraphChanges adds the new UID to its graph and keeps the old one, so the
# old owner's pod runs until the controller manager restarts.
#
# It also occurs on real Kubernetes 1.34.3 without leader election, if the API server restarts while the
# controller manager is paused. It may have been reported upstream. With leader election, a long outage of the
# API server restarts the controller manager, which clears the bug.
name: collector-misses-owner
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - &web
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: main, image: web}]}
timeline:
  - {at: 5s, skip-events: {component: controller-manager, resource: replicasets, for: 3s}}
  - {at: 6s, delete: {replicaset: web}}
  - {at: 7s, apply: *web}
expect: {always: [cluster-converges]}
duration: 10s
