# A false alarm of cluster-converges. An evicted pod stayed on a lost node after its ReplicaSet was deleted. The
# disruption controller then cannot count the expected pods, and keeps the pod in disruptedPods. Run with seed 1.
name: budget-without-controller
cluster: {servers: 1, agents: 2}
objects:
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {nodeName: agent-2, containers: [{name: main, image: web}]}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, maxUnavailable: 1}}
timeline:
  - {at: 6s, crash: agent-2}
  - {at: +0s, reject-write: {component: disruption, resource: poddisruptionbudgets, count: 6}}
  - {at: +10ms, evict: {pods: {app: web}, count: 1}}
  - {at: +0s, delete: {replicaset: web}}
expect: {always: [cluster-converges]}
duration: 10s
