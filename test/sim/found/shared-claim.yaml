# The scheduler assumed two pods with one unbound claim on different nodes, and bound both although the volume
# was provisioned on only one of them. Run with seed 1.
name: shared-claim
about: Two pods share a claim that is provisioned for the first consumer, so both must run on its node.
cluster: {servers: 1, agents: 2, timing: fast-failover}
objects:
  - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 0
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
          containers: [{name: main, image: web}]
timeline:
  - {at: 3s, lag-informer: {component: scheduler, resource: persistentvolumeclaims, for: 1s}}
  - {at: +0s, scale: {deployment: web, replicas: 2}}
expect: {always: [valid-placement]}
duration: 1s
