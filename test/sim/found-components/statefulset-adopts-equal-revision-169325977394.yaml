# A set may replace its pods after it has adopted a newer revision of its own template.
name: statefulset-adopts-equal-revision
component: statefulset
settings:
  variant: 11
timeline:
  - {at: 0ms, create: {resource: statefulsets, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:2}], serviceAccount: a}}, replicas: 4, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}, podManagementPolicy: OrderedReady, persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Delete}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}, {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: b}, metadata: {name: b}}], minReadySeconds: 90, revisionHistoryLimit: 2, ordinals: {start: 5}}, metadata: {name: web, namespace: default}}}}
  - {at: 0ms, create: {resource: statefulsets, object: {spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: app:1}], serviceAccount: a}}, replicas: 3, updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}, podManagementPolicy: Parallel, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}, volumeClaimTemplates: [{metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: b}}], minReadySeconds: 5, revisionHistoryLimit: 3}, metadata: {name: web-1, namespace: default}}}}
  - {at: 23525ms, patch: {resource: statefulsets, object: 0, patch: {spec: {template: {spec: {containers: [{name: main, image: app:1}]}}}}}}
  - {at: 49338ms, patch: {resource: controllerrevisions, object: 4, patch: {metadata: {ownerReferences: null}}, type: strategic}}
duration: 60000ms
