# The scheduler bound a pod while its cache had an earlier claim of the same name. No node was selected for the
# new claim, so the pod never started. Run with seed 1.
name: claim-replaced
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      selector: {matchLabels: {app: db}}
      persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: main, image: db, volumeMounts: [{name: data, mountPath: /data}]}]}
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
timeline:
  - {at: +2s, lag-informer: {component: scheduler, resource: persistentvolumeclaims, for: 4s}}
  - {at: +0s, lag-informer: {component: scheduler, resource: persistentvolumes, for: 4s}}
  - {at: +0s, scale: {statefulset: db, replicas: 0}}
  - {at: +2s, scale: {statefulset: db, replicas: 1}}
expect: {always: [cluster-converges]}
duration: 1s
