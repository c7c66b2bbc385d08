# Bugs with generic ephemeral volumes, reproduced by seed 1. A pod was recreated while the claim of its
# predecessor still existed. The scheduler accepted that claim, and claim protection kept it for the new pod. If it was
# deleted all the same, the new pod never got a claim of its own.
name: ephemeral-claim-missing
cluster: {servers: 1, agents: 1}
objects:
  - &pod
    apiVersion: v1
    kind: Pod
    metadata: {name: work}
    spec:
      containers: [{name: main, image: work}]
      volumes: [{name: data, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}}}]
timeline:
  - {at: 3s, delay-write: {component: garbage-collector, resource: persistentvolumeclaims, by: 1s}}
  - {at: +10ms, delete: {pod: work, grace-period: 0s}}
  - {at: +10ms, apply: *pod}
expect: {always: []}
duration: 5s
