# A pod is created and deleted while the controller's watch is broken, so the controller keeps expecting it. The
# expectation expires after 5 minutes, but nothing queues the ReplicaSet then. It has no pod until its next event or
# the resync after 12 hours. Jobs and DaemonSets stall in the same way, and a DaemonSet keeps its old revisions.
#
# https://github.com/kubernetes/kubernetes/issues/129795 discusses the missed event, but not the missing
# retry.
name: expectation-never-expires
cluster: {servers: 1, agents: 1, control-plane: lean, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 0
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: main, image: web}]}
timeline:
  - {at: 5s, skip-events: {component: controller-manager, resource: pods, for: 3s}}
  - {at: 6s, scale: {replicaset: web, replicas: 1}}
  - {at: 7s, delete: {pods: {app: web}, grace-period: 0}}
expect: {always: [cluster-converges]}
duration: 10s
