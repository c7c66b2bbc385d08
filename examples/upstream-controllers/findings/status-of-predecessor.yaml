# A ReplicaSet is deleted and created again while a write of its status is under way. After the conflict,
# updateReplicaSetStatus fetches the ReplicaSet by name and retries without comparing UIDs. The new ReplicaSet briefly
# reports its predecessor's pods as available. storeDaemonSetStatus and UpdateStatefulSetStatus do the same.
#
# It also occurs on real Kubernetes 1.34.3 without leader election, if status writes of ReplicaSets are a few
# seconds late. It may have been reported upstream.
name: status-of-predecessor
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
  - {at: 4s, delay-write: {component: replicaset, resource: replicasets/status, by: 3s}}
  - {at: 5s, scale: {replicaset: web, replicas: 2}}
  - {at: 6s, delete: {replicaset: web}}
  - {at: 7s, apply: *web}
expect: {always: [rollout-bounds]}
duration: 10s
