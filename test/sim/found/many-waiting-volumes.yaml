# More than ten pods waited for their volumes at once, and Node warned of a listener leak. Run with seed 1.
name: many-waiting-volumes
cluster: {servers: 1, agents: 1}
objects:
  - apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      replicas: 14
      podManagementPolicy: Parallel
      selector: {matchLabels: {app: db}}
      template:
        metadata: {labels: {app: db}}
        spec: {containers: [{name: main, image: db, volumeMounts: [{name: data, mountPath: /data}]}]}
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
timeline:
  - {at: 0s, lag-informer: {component: controller-manager, resource: persistentvolumeclaims, for: 6s}}
expect: {always: [cluster-converges]}
duration: 1s
