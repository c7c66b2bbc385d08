# A Deployment is deleted and created again, and gets a new ReplicaSet with the old name. The next reconcile still
# finds the old ReplicaSet in its cache, so getNewReplicaSet takes AlreadyExists for a hash collision. It creates a
# second ReplicaSet for the same template, which doubles the pods for a while.
#
# It also occurs on real Kubernetes 1.34.3 without leader election, if events of ReplicaSets are a few seconds
# late. It may have been reported upstream.
name: second-replicaset
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - &web
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: main, image: web}]}
timeline:
  - {at: 5s, lag-informer: {component: controller-manager, resource: replicasets, for: 3s}}
  - {at: 6s, delete: {deployment: web}}
  - {at: 7s, apply: *web}
expect: {always: [rollout-bounds]}
duration: 10s
