# The scheduler's caches showed an earlier claim of the same name, and the volume that was provisioned for it. It waited
# ten minutes for the new claim to be bound to that volume, and kept the pod's node reserved. Run with seed 1.
name: claim-replaced-while-binding
cluster: {servers: 1, agents: 1, timing: fast-failover}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 0
      selector: {matchLabels: {app: db}}
      persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: main, image: db, volumeMounts: [{name: data, mountPath: /data}]}]}
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
timeline:
  - {at: 4s, reject-write: {component: persistentvolume-binder, resource: persistentvolumeclaims, count: 12}}
  - {at: +0s, reject-write: {component: persistentvolume-binder, resource: persistentvolumes, verb: delete, count: 12}}
  - {at: +0s, scale: {statefulset: db, replicas: 1}}
  - {at: +1500ms, lag-informer: {component: scheduler, resource: persistentvolumeclaims, for: 2s}}
  - {at: +0s, scale: {statefulset: db, replicas: 0}}
  - {at: +500ms, scale: {statefulset: db, replicas: 1}}
  - {at: +1s, clear-faults: all}
expect: {always: [cluster-converges]}
duration: 8s
