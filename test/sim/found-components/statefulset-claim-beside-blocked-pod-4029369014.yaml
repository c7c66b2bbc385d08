# A pending pod gets its claim again although another pod cannot be created.
name: statefulset-claim-beside-blocked-pod
component: statefulset
settings:
  variant: 8
timeline:
  - {at: 0ms, create: {resource: statefulsets, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}]}}, replicas: 4, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}, podManagementPolicy: Parallel, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}, metadata: {name: web, namespace: default}}}}
  - {at: 175ms, patch: {resource: pods, object: default/web-1, patch: {metadata: {labels: null}}}}
  - {at: 6775ms, delete: {resource: persistentvolumeclaims, object: 4}}
duration: 60000ms
