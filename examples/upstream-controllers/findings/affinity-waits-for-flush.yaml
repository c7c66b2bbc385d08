# Pods require affinity to each other, and the only one runs on a cordoned node. When it is deleted, a pending pod
# becomes the first of its group and fits anywhere. The queueing hint of InterPodAffinity considers a deletion only
# for anti-affinity, so the pod waits for the scheduler's periodic retry after 5 minutes. No fault is needed.
#
# Upstream report: https://github.com/kubernetes/kubernetes/issues/141354
name: affinity-waits-for-flush
cluster: {servers: 1, agents: 2, control-plane: lean, timing: fast-failover}
objects:
  - apiVersion: v1
    kind: Pod
    metadata: {name: old, labels: {app: web}}
    spec: &spec
      containers: [{name: main, image: web}]
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {labelSelector: {matchLabels: {app: web}}, topologyKey: kubernetes.io/hostname}
timeline:
  - {at: 5s, cordon: {pod: old}}
  - {at: 7s, apply: {apiVersion: v1, kind: Pod, metadata: {name: new, labels: {app: web}}, spec: *spec}}
  - {at: 9s, delete: {pod: old}}
expect: {always: [cluster-converges]}
duration: 10s
