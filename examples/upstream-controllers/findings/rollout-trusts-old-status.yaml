# A rollback is followed by another update while a ReplicaSet's status still counts a pod that was scaled away.
# scaleDownOldReplicaSetsForRollingUpdate adds up availableReplicas without limiting it to spec.replicas, so it
# removes the last available pod in spite of maxUnavailable.
#
# It also occurs on real Kubernetes 1.34.3 without leader election, if status writes of ReplicaSets are a few
# seconds late. It may have been reported upstream.
name: rollout-trusts-old-status
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: main, image: web}]}
timeline:
  - {at: 4s, patch: {deployment: web, merge: {spec: {template: {spec: {containers: [{name: main, image: 'web:2'}]}}}}}}
  - {at: 7s, delay-write: {component: replicaset, resource: replicasets/status, count: 2, by: 3s}}
  - {at: 8s, patch: {deployment: web, merge: {spec: {template: {spec: {containers: [{name: main, image: 'web'}]}}}}}}
  - {at: 9s, patch: {deployment: web, merge: {spec: {template: {spec: {containers: [{name: main, image: 'web:3'}]}}}}}}
expect: {always: [rollout-bounds]}
duration: 12s
